/** The files that the tests of the manual read. All paths are relative to the repository. */
import { readdirSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";

export const ROOT = resolve(__dirname, "../../..");

export const text = (path: string) => readFileSync(join(ROOT, path), "utf8");

/** Lists the files below a folder, without installed packages. */
export function filesIn(folder: string): string[] {
  return readdirSync(join(ROOT, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (entry.isFile()) return [path];
    return entry.isDirectory() && entry.name !== "node_modules" ? filesIn(path) : [];
  });
}

export const PAGES = filesIn("docs").filter((path) => path.endsWith(".md"));
