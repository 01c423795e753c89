/** The release of an exported commit: npm package, chart, image, SBOMs, checksums. */
import { existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { gzip, readFiles, tar, untar, writeFiles } from "./archive.mjs";
import { checksums, file, json, sha256, sorted, under } from "./entries.mjs";
import { makeImage } from "./image.mjs";
import { dockerArchive, layout } from "./oci.mjs";
import { fetchPinned, readPins } from "./pins.mjs";
import { NPM_CI, Refusal, run, say } from "./run.mjs";
import { chartEntries } from "./select.mjs";
import { checkVersion } from "./version.mjs";

export async function make({ source, work, out, commit }) {
  checkVersion(source);
  const release = { ...JSON.parse(readFileSync(join(source, "package.json"), "utf8")), commit };
  const name = `${release.name}-${release.version}`;
  const fetched = Object.entries(readPins()).map(([arch, pins]) => [arch, fetchPinned(pins, arch, work)]);

  const packed = await npmEntries(source, work, name);
  const chart = chartEntries(release.name, readFiles(join(source, "deploy/chart")));
  const images = [];
  for (const [arch, pinned] of fetched) images.push(await makeImage({ release, arch, pinned, source, work }));
  const image = layout(release, images);

  const single = [
    file(`npm/${name}.tgz`, gzip(await tar(packed))),
    file(`chart/${name}.tgz`, gzip(await tar(chart))),
    ...images.map(({ sbom }) => file(`sbom/${sbom.name}.spdx.json`, json(sbom))),
  ];
  for (const one of images)
    single.push(file(`docker/${name}-linux-${one.arch}.tar`, await tar(dockerArchive(release, one))));
  const files = [...single, ...under("image", image.files)];
  const sums = checksums(files);
  rmSync(out, { recursive: true, force: true });
  writeFiles(out, [sums, ...files]);

  console.log(`${release.name} ${release.version} of commit ${commit.id} is in ${out}; nothing is published\n`);
  for (const one of single) printRow(one.path, [one], sha256(one.content));
  printRow("image", image.files, image.digest.slice("sha256:".length));
  printRow(sums.path, [sums], sha256(sums.content));
}

/** The files that npm packs. They are packed again, so that the versions of npm and Node do not count. */
async function npmEntries(source, work, name) {
  say("installing the packages");
  run("npm", [...NPM_CI, "--include=dev"], { cwd: source });
  // The other compiler writes other bytes.
  if (!existsSync(join(source, `node_modules/@typescript/typescript-${process.platform}-${process.arch}`)))
    throw new Refusal("npm has not installed the binary of TypeScript 7 for this machine");
  say("building");
  run("npm", ["run", "-s", "build"], { cwd: source });
  if (!existsSync(join(source, "dist/testing-bundle"))) throw new Refusal("the build has not bundled kontiki/testing");
  if (!existsSync(join(source, "dist/page/index.html"))) throw new Refusal("the build has not made the console's page");
  run("npm", ["pack", "--ignore-scripts", "--no-dry-run", "--pack-destination", work], { cwd: source });
  return sorted(await untar(gunzipSync(readFileSync(join(work, `${name}.tgz`)))));
}

function printRow(path, files, hash) {
  const kB = Math.ceil(files.reduce((sum, { content }) => sum + content.length, 0) / 1000);
  console.log(`${path.padEnd(44)} ${kB.toLocaleString("en-US").padStart(8)} kB  ${hash}`);
}
