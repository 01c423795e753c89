/** The files that the documentation tests read. All paths are relative to the repository. */
import { readdirSync, readFileSync } from "node:fs";
import { join, posix, resolve } from "node:path";

export const ROOT = resolve(__dirname, "../../..");

export const text = (path: string) => readFileSync(join(ROOT, path), "utf8");

/** Lists the files below a directory, excluding installed packages. */
export function filesIn(folder: string): string[] {
  return readdirSync(join(ROOT, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (entry.isFile()) return [path];
    return entry.isDirectory() && entry.name !== "node_modules" ? filesIn(path) : [];
  });
}

export const PAGES = filesIn("docs").filter((path) => path.endsWith(".md"));

export const prose = (page: string) => text(page).replaceAll(/^```[^]*?^```$/gm, "");
export const found = (source: string, pattern: RegExp) => [...source.matchAll(pattern)].map(([, match = ""]) => match);

export function linksOf(page: string): readonly string[] {
  return found(prose(page), /\]\(([^)\s]+)\)/g)
    .filter((link) => !/^(https?|mailto):/.test(link))
    .map((link) => (link.startsWith("#") ? page + link : posix.join(posix.dirname(page), link)));
}
