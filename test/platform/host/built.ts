/** Copies dist/platform into a temporary directory, for code that runs in other threads and processes. */
import * as fs from "node:fs";
import * as path from "node:path";

export interface Built {
  readonly folder: string;
  /**
   * Writes a script next to the compiled directories, and returns its path. The script can use
   * `require("./host/….js")`.
   */
  script(name: string, text: string): string;
  remove(): void;
}

const root = path.resolve(__dirname, "../../..");

export function buildHost(): Built {
  const cache = path.join(root, "node_modules", ".cache"); // The copy is under node_modules, so that packages resolve.
  fs.mkdirSync(cache, { recursive: true });
  const folder = fs.mkdtempSync(path.join(cache, "host-test-"));
  fs.writeFileSync(path.join(folder, "package.json"), '{"type":"commonjs"}');
  fs.cpSync(path.join(root, "dist/platform"), folder, { recursive: true });
  return {
    folder,
    script(name, text) {
      const file = path.join(folder, name);
      fs.writeFileSync(file, text);
      return file;
    },
    remove: () => fs.rmSync(folder, { recursive: true, force: true }),
  };
}
