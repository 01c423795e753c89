/** The manual ships in the npm package, which has neither src/ nor test/. links.test.ts checks the anchors. */
import { execSync } from "node:child_process";
import { cpSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { linksOf, ROOT, text } from "./files.js";

/** Runs npm on a copy without the build output and scripts, which would take most of the time. */
function packagedFiles(): readonly string[] {
  const cwd = mkdtempSync(join(tmpdir(), "kontiki-packaged-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const filter = (path: string) => basename(path) !== "node_modules";
  for (const name of readdirSync(ROOT).filter((name) => /^(docs|deploy|proto|\.github|README\.md|LICENSE)$/.test(name)))
    cpSync(join(ROOT, name), join(cwd, name), { recursive: true, filter });
  const manifest = JSON.parse(text("package.json")) as object;
  writeFileSync(join(cwd, "package.json"), JSON.stringify({ ...manifest, scripts: {} }));
  const listing = execSync("npm pack --dry-run --json", { cwd, encoding: "utf8" });
  const [{ files }] = JSON.parse(listing) as [{ files: { path: string }[] }];
  return files.map(({ path }) => path);
}

test("every link and image of a page in the package is in the package", () => {
  const files = packagedFiles();
  const isPackaged = (target: string) => files.some((file) => file === target || file.startsWith(`${target}/`));
  const pages = files.filter((file) => file.endsWith(".md"));
  const broken = pages.flatMap((page) =>
    linksOf(page)
      .filter((link) => !isPackaged(link.replace(/\/?(#.*)?$/, "")))
      .map((link) => `${page}: ${link}`),
  );
  expect(pages).toContain("docs/README.md");
  expect(broken).toEqual([]);
});
