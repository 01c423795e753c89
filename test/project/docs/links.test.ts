/** Every link, anchor, path and script in the documentation exists, and so does every page that the code mentions. */
import { existsSync } from "node:fs";
import { join, posix } from "node:path";
import { expect, test } from "vitest";
import { filesIn, found, linksOf, PAGES, prose, ROOT, text } from "./files.js";

const CODE = ["src", "test", "deploy", ".ci"].flatMap(filesIn);
const READMES = ["README.md", ...CODE.filter((path) => path.endsWith("/README.md"))];
const MANUAL = [...READMES, ...PAGES, ".github/CONTRIBUTING.md", ".github/SECURITY.md"];

/**
 * Derives anchors from headings as GitHub does. Repeated headings are not numbered, because a link to a numbered anchor
 * would break unnoticed.
 */
function anchorsOf(page: string): readonly string[] {
  return found(prose(page), /^#+ (.*)$/gm).map((title) =>
    title
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N} _-]/gu, "")
      .replaceAll(" ", "-"),
  );
}

const anchors = new Map(MANUAL.map((page) => [page, anchorsOf(page)]));

/** @param target a path in the repository, with or without an anchor */
function exists(target: string): boolean {
  const [path = "", anchor] = target.split("#");
  return anchor === undefined ? existsSync(join(ROOT, path)) : anchors.get(path)?.includes(anchor) === true;
}

test.each(MANUAL)("every link in %s resolves", (page) => {
  expect(linksOf(page).filter((target) => !exists(target))).toEqual([]);
});

const FILE_NAMES = new Set(CODE.map((path) => posix.basename(path)));

test.each(MANUAL)("every file that %s mentions exists", (page) => {
  const paths = found(
    text(page),
    /(?<=^|[\s`(])((?:src|test|deploy|proto|docs|\.ci)\/[\w./-]*[\w/])(?![\w./-]*[*<{])/gm,
  );
  expect(paths.filter((path) => !exists(path))).toEqual([]);
  expect(found(prose(page), /`(\w[\w.-]*\.tsx?)`/g).filter((name) => !FILE_NAMES.has(name))).toEqual([]);
});

test("every script that a page names is in package.json", () => {
  const { scripts } = JSON.parse(text("package.json")) as { readonly scripts: object };
  const missing = MANUAL.flatMap((page) =>
    found(text(page), /\bnpm run (?:-s )?(\w[\w:-]*\w)/g)
      .filter((script) => !(script in scripts))
      .map((script) => `${page}: ${script}`),
  );
  expect(missing).toEqual([]);
});

test("every page that a comment or a message mentions exists", () => {
  const missing = CODE.filter((path) => !/^test\/(harness\/released|fixtures)\//.test(path)).flatMap((path) =>
    found(text(path), /\b(docs\/[\w/-]+\.md(?:#[\w-]+)?)/g)
      .filter((target) => !exists(target))
      .map((target) => `${path}: ${target}`),
  );
  expect(missing).toEqual([]);
});

test("the table of contents lists every page", () => {
  const listed = ["docs/README.md", ...linksOf("docs/README.md")];
  expect(PAGES.filter((page) => !listed.includes(page))).toEqual([]);
});
