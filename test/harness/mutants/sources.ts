/** The source files with each mutant applied. */
import * as fs from "node:fs";
import * as path from "node:path";
import { applyHunks, readMutants, type Mutant } from "./patch.mjs";

export const root = path.resolve(__dirname, "../../..");
export const mutants = readMutants(__dirname);

export function readSource(file: string): string {
  return fs.readFileSync(path.join(root, file), "utf8");
}

export function mutated(mutant: Mutant, read: (file: string) => string): ReadonlyMap<string, string> {
  return new Map([...mutant.files].map(([file, hunks]) => [file, applyHunks(file, read(file), hunks)]));
}
