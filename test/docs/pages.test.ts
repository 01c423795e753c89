/** The pages say what the code says, and their links lead somewhere. `npm run docs` writes what they have from the code. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, test } from "vitest";
import { FEATURE_LEVEL } from "../../src/controller/metadata/records.js";
import { PARTS } from "./written.js";

const ROOT = resolve(__dirname, "../..");
const PAGES = readdirSync(join(ROOT, "docs"), { recursive: true, encoding: "utf8" })
  .filter((name) => name.endsWith(".md"))
  .map((name) => `docs/${name}`);
const READ = ["README.md", "deploy/README.md", "test/mutants/README.md", ...PAGES];

const text = (page: string) => readFileSync(join(ROOT, page), "utf8");
const withoutBlocks = (page: string) => text(page).replaceAll(/^```[^]*?^```$/gm, "");

/** `<!-- NAME: written by npm run docs -->`, the part, `<!-- end -->`. */
const PART = /(<!-- ([^:\n]+): written by npm run docs -->\n)([^]*?)(<!-- end -->)/g;

test.each(PAGES)("what %s has from the code is what the code says; `npm run docs` writes it", async (page) => {
  const written = text(page).replaceAll(PART, (_, begin: string, name: string, before: string, end: string) => {
    const part = PARTS[name];
    if (part === undefined) throw new Error(`${page}: nothing writes the part "${name}"`);
    return `${begin}${part(before)}\n${end}`;
  });
  await expect(written).toMatchFileSnapshot(join(ROOT, page));
});

test("every part stands in one page", () => {
  const named = PAGES.flatMap((page) => [...text(page).matchAll(PART)].map(([, , name]) => name));
  expect(named.sort()).toEqual(Object.keys(PARTS).sort());
});

test("the package, the program, the chart and the pages have one version", async () => {
  const { VERSIONED } = (await import(pathToFileURL(join(ROOT, ".ci/version.mjs")).href)) as {
    readonly VERSIONED: readonly string[];
  };
  const { version } = JSON.parse(text("package.json")) as { readonly version: string };
  const written = VERSIONED.flatMap((file) =>
    [...text(file).matchAll(/\b0\.\d+\.0\b/g)].map(([one]) => `${file} ${one}`),
  );
  expect(new Set(written)).toEqual(new Set(VERSIONED.map((file) => `${file} ${version}`)));
});

test.each(READ)("every link of %s leads somewhere", (page) => {
  const lost = [...withoutBlocks(page).matchAll(/\]\(([^)\s]+)\)/g)]
    .map(([, target = ""]) => target)
    .filter((target) => !/^(https?|mailto):/.test(target))
    .filter((target) => {
      const [path = "", heading] = target.split("#");
      const file = path === "" ? join(ROOT, page) : resolve(ROOT, dirname(page), path);
      return !existsSync(file) || (heading !== undefined && !headings(readFileSync(file, "utf8")).has(heading));
    });
  expect(lost).toEqual([]);
});

/** As GitHub names them. */
function headings(page: string): ReadonlySet<string> {
  const names = [...page.matchAll(/^#+ (.*)$/gm)].map(([, title = ""]) => title.toLowerCase());
  return new Set(names.map((name) => name.replaceAll(/[^\p{L}\p{N} _-]/gu, "").replaceAll(" ", "-")));
}

test.each(PAGES)("every file that %s names is there", (page) => {
  const named = [...withoutBlocks(page).matchAll(/`((?:src|test|deploy|proto|docs|\.ci)\/[\w./-]*)`/g)];
  expect(named.map(([, path = ""]) => path).filter((path) => !existsSync(join(ROOT, path)))).toEqual([]);
});

test("whoever comes from a released build finds it in upgrading.md", () => {
  const builds = readdirSync(join(ROOT, "test/released"), { withFileTypes: true }).filter((one) => one.isDirectory());
  const page = text("docs/operate/upgrading.md");
  expect(builds.map(({ name }) => name).filter((name) => !page.includes(`| ${name} `))).toEqual([]);
  expect(page).toContain(`This build supports level ${FEATURE_LEVEL}.`);
});
