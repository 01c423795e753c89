/** What was read and what lay on the disks, before and after. */
import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

/** A file of Reading.java. @returns values by names, by section */
export function parseReading(file) {
  const sections = new Map();
  for (const line of readFileSync(file, "utf8").split("\n").slice(0, -1)) {
    const [section, name, value] = line.split("\t");
    if (!sections.has(section)) sections.set(section, new Map());
    if (sections.get(section).has(name)) throw new Error(`read twice: ${line}`);
    sections.get(section).set(name, value);
  }
  return sections;
}

/** @param mayGrow whether `after` may have more */
export function differences(before = new Map(), after = new Map(), { mayGrow = false } = {}) {
  const names = new Set([...before.keys(), ...(mayGrow ? [] : after.keys())]);
  return [...names]
    .filter((name) => before.get(name) !== after.get(name))
    .map((name) => `${name}: <${before.get(name) ?? "none"}> became <${after.get(name) ?? "none"}>`);
}

/** All has to be equal, but the topics under load have grown. */
export function readingDifferences(before, after) {
  return [...new Set([...before.keys(), ...after.keys()])].flatMap((section) =>
    differences(before.get(section), after.get(section), { mayGrow: section.startsWith("load ") }).map(
      (difference) => `${section}: ${difference}`,
    ),
  );
}

/** Of each file and folder below these, by path. */
export function checksums(folders) {
  const entries = folders.flatMap((folder) => readdirSync(folder, { recursive: true, withFileTypes: true }));
  return new Map(
    entries.map((entry) => {
      const path = join(entry.parentPath, entry.name);
      return [path, entry.isFile() ? createHash("sha256").update(readFileSync(path)).digest("hex") : "a folder"];
    }),
  );
}
