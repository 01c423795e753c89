/** Each released build has a version of its own, and the changelog says what is new in it. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { Refusal } from "./run.mjs";

const CHANGELOG = "docs/reference/changelog.md";

/** @param source the folder of the commit that is to be released. @throws Refusal */
export function checkVersion(source) {
  const read = (path) => (existsSync(join(source, path)) ? readFileSync(join(source, path), "utf8") : "");
  const { version } = JSON.parse(read("package.json"));
  const builds = readdirSync(join(source, "test/harness/released"), { withFileTypes: true }).filter((one) =>
    one.isDirectory(),
  );
  for (const { name: commit } of builds) {
    const file = `test/harness/released/${commit}/version`;
    const released = read(file).trim();
    if (released === "") throw new Refusal(`write the version of build ${commit} to ${file}, and commit it`);
    if (released === version)
      throw new Refusal(
        `${version} was released as build ${commit}: run \`npm version minor --no-git-tag-version\`, and commit`,
      );
  }
  const headings = Array.from(read(CHANGELOG).matchAll(/^## (\S+)/gm), ([, heading]) => heading);
  if (!headings.includes(version))
    throw new Refusal(`${CHANGELOG} has no heading "## ${version}": write what users will notice, and commit it`);
}
