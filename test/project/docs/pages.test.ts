/** The generated sections of the documentation match the code. `npm run docs` regenerates them. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, test } from "vitest";
import { FEATURE_LEVEL } from "../../../src/controller/metadata/records.js";
import { PAGES, ROOT, text } from "./files.js";
import { PARTS } from "./written.js";

/** Matches a generated section between `<!-- NAME: written by npm run docs -->` and `<!-- end -->`. */
const PART = /(<!-- ([^:\n]+): written by npm run docs -->\n)([^]*?)(<!-- end -->)/g;

test.each(PAGES)("the generated sections of %s match the code (npm run docs regenerates them)", async (page) => {
  let written = text(page);
  for (const [whole, begin = "", name = "", before = "", end = ""] of text(page).matchAll(PART)) {
    const part = PARTS[name];
    if (part === undefined) throw new Error(`${page}: nothing writes the part "${name}"`);
    const after = await part(before);
    written = written.replace(whole, () => `${begin}${after}\n${end}`);
  }
  await expect(written).toMatchFileSnapshot(join(ROOT, page));
  expect(written, "a new entry needs its description").not.toContain("(say here");
});

test("every generated section appears in exactly one page", () => {
  const named = PAGES.flatMap((page) => [...text(page).matchAll(PART)].map(([, , name]) => name));
  expect(named.sort()).toEqual(Object.keys(PARTS).sort());
});

test("the package, the program, the chart and the documentation have the same version", async () => {
  const { VERSIONED } = (await import(pathToFileURL(join(ROOT, ".ci/release/set-version.mjs")).href)) as {
    readonly VERSIONED: readonly string[];
  };
  const { version } = JSON.parse(text("package.json")) as { readonly version: string };
  const written = VERSIONED.flatMap((file) =>
    [...text(file).matchAll(/\b0\.\d+\.0\b/g)].map(([one]) => `${file} ${one}`),
  );
  expect(new Set(written)).toEqual(new Set(VERSIONED.map((file) => `${file} ${version}`)));
});

test("upgrading.md has every released build", () => {
  const builds = readdirSync(join(ROOT, "test/harness/released"), { withFileTypes: true }).filter((one) =>
    one.isDirectory(),
  );
  const page = text("docs/operate/upgrading.md");
  expect(builds.map(({ name }) => name).filter((name) => !page.includes(`| ${name} `))).toEqual([]);
  expect(page).toContain(`This build supports level ${FEATURE_LEVEL}.`);
});
