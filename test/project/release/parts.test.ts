/** Unit tests for the logic of `npm run release`. `npm run test:release` runs a complete release. */
import { createHash } from "node:crypto";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, onTestFinished, test } from "vitest";

interface Entry {
  readonly path: string;
  readonly mode?: number;
  readonly content: Buffer;
}
interface Descriptor {
  readonly digest: string;
  readonly size: number;
  readonly platform: { readonly architecture: string };
  readonly annotations: Record<string, string>;
}
type Document = Record<"manifests" | "layers", [Descriptor, Descriptor, Descriptor, Descriptor]> & {
  config: Descriptor;
};

/** Loads a function from an untyped script. */
async function load<Result>(script: string, name: string): Promise<(...given: unknown[]) => Result> {
  const url = pathToFileURL(resolve(__dirname, `../../../.ci/release/${script}.mjs`)).href;
  return ((await import(url)) as Record<string, unknown>)[name] as (...given: unknown[]) => Result;
}

const file = (path: string, text = ""): Entry => ({ path, content: Buffer.from(text) });
const paths = (entries: readonly Entry[]) => entries.map(({ path }) => path);
const sha256 = (bytes: Buffer) => createHash("sha256").update(bytes).digest("hex");
const RELEASE = { name: "kontiki", version: "1.2.3", commit: { id: "abc", time: "2026-01-02T03:04:05Z" } };

test("the pins match the Dockerfile's Node and the image's packages (npm run release -- --pin renews them)", async () => {
  const readPins = await load<object>("pins", "readPins");
  expect(Object.keys(readPins())).toEqual(["amd64", "arm64"]);
});

test("a version is rejected if it was already released or has no changelog entry", async () => {
  const checkVersion = await load<undefined>("version", "checkVersion");
  const source = mkdtempSync(join(tmpdir(), "kontiki-version-"));
  onTestFinished(() => rmSync(source, { recursive: true }));
  const after = (path: string, text: string) => {
    mkdirSync(dirname(join(source, path)), { recursive: true });
    writeFileSync(join(source, path), text);
    return () => checkVersion(source);
  };

  after("package.json", '{ "version": "1.2.3" }');
  expect(after("test/harness/released/abc/surface.txt", "")).toThrow("to test/harness/released/abc/version");
  expect(after("test/harness/released/abc/version", "1.2.3\n")).toThrow("1.2.3 was released as build abc");
  expect(after("package.json", '{ "version": "1.3.0" }')).toThrow('no heading "## 1.3.0"');
  expect(after("docs/reference/changelog.md", "## 1.3.0-rc.1\n### 1.3.0\n## 1.2.3\n")).toThrow("no heading");
  expect(after("docs/reference/changelog.md", "# Changelog\r\n\r\n## 1.3.0\r\n")).not.toThrow();
});

test("layer entries are sorted, and each directory precedes its files and keeps its given mode", async () => {
  const withParents = await load<Entry[]>("entries", "withParents");
  const given = [file("tmp/a/x"), { path: "tmp", mode: 0o1777 }, file("Z"), file("ä")];
  expect(withParents(given)).toMatchObject([
    { path: "Z" },
    { path: "tmp", mode: 0o1777 },
    { path: "tmp/a", type: "folder", mode: 0o755, uid: 0 },
    { path: "tmp/a/x" },
    { path: "ä" },
  ]);
  expect(withParents(given.toReversed())).toEqual(withParents(given));
});

test("checksums use the sha256sum format", async () => {
  const checksums = await load<Entry>("entries", "checksums");
  const empty = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";
  expect(checksums([file("b/c"), file("a")]).content.toString()).toBe(`${empty}  a\n${empty}  b/c\n`);
});

test("the chart excludes files matched by .helmignore, and an unsupported pattern stops the release", async () => {
  const chartEntries = await load<Entry[]>("select", "chartEntries");
  const files = ["ci/a.yaml", "alerts/ci", "alerts/a.md", "amd", "Chart.yaml"].map((path) => file(path));
  const chart = (ignore: string) => paths(chartEntries("k", [...files, file(".helmignore", ignore)]));
  expect(chart("# tests\r\nci/\r\n*.md\r\n")).toEqual(["k/.helmignore", "k/Chart.yaml", "k/alerts/ci", "k/amd"]);
  expect(() => chart("!keep.md")).toThrow('.helmignore has "!keep.md"');
});

test("a compiled package that npm has silently left out stops the release", async () => {
  const shippedPackages = await load<[string][]>("select", "shippedPackages");
  const built = (os: string, cpu: string) => ({ optional: true, os: [os], cpu: [cpu] });
  const packages = {
    "": {},
    a: {},
    arm: built("linux", "arm64"),
    x: built("linux", "x64"),
    mac: built("darwin", "x64"),
  };
  const there = new Set(["a/package.json", "x/package.json"]);
  expect(shippedPackages({ packages }, "x64", there).map(([path]) => path)).toEqual(["a", "x"]);
  expect(() => shippedPackages({ packages }, "arm64", there)).toThrow("npm has not installed arm");
});

test("the tag references an image and an SBOM for each architecture, by valid digests", async () => {
  const layout = await load<{ files: Entry[]; digest: string }>("oci", "layout");
  const layers = [{ diffId: "00", gzipped: Buffer.from("layer") }];
  const images = ["amd64", "arm64"].map((arch) => ({ arch, config: { User: "1" }, sbom: { name: arch }, layers }));
  const { files, digest } = layout(RELEASE, images);
  const content = (path: string) => files.find((one) => one.path === path)?.content ?? Buffer.from("{}");
  const follow = ({ digest, size }: Descriptor) => {
    const bytes = content(`blobs/${digest.replace(":", "/")}`);
    expect([`sha256:${sha256(bytes)}`, bytes.length]).toEqual([digest, size]);
    return JSON.parse(bytes.toString()) as Document;
  };

  const [tag] = (JSON.parse(content("index.json").toString()) as Document).manifests;
  expect(tag).toMatchObject({ digest, annotations: { "org.opencontainers.image.ref.name": "1.2.3" } });
  const { manifests } = follow(tag);
  expect(manifests.map(({ platform }) => platform.architecture)).toEqual(["amd64", "arm64", "unknown", "unknown"]);
  const [, arm, , attestation] = manifests;
  expect(follow(follow(arm).config)).toMatchObject({
    architecture: "arm64",
    created: RELEASE.commit.time,
    config: { User: "1" },
    rootfs: { diff_ids: ["sha256:00"] },
  });
  expect(attestation.annotations["vnd.docker.reference.digest"]).toBe(arm.digest);
  expect(follow(follow(attestation).layers[0])).toMatchObject({ predicate: { name: "arm64" } });
});

test("the archive for docker load has a manifest.json, and the same image as the OCI layout", async () => {
  const layers = ["lower", "upper"].map((text) => ({ diffId: text, gzipped: Buffer.from(text) }));
  const image = { arch: "arm64", config: {}, sbom: {}, layers };
  const entries = (await load<Entry[]>("oci", "dockerArchive"))(RELEASE, image);
  const text = (path: string) => String(entries.find((one) => one.path === path)?.content);
  const [manifest] = JSON.parse(text("manifest.json")) as [{ Config: string; RepoTags: string[]; Layers: string[] }];
  expect(manifest.RepoTags).toEqual(["docker.io/library/kontiki:1.2.3"]);
  expect(manifest.Layers.map(text)).toEqual(["lower", "upper"]);
  expect(JSON.parse(text(manifest.Config))).toMatchObject({ architecture: "arm64" });
  expect(paths((await load<{ files: Entry[] }>("oci", "layout"))(RELEASE, [image]).files)).toContain(manifest.Config);
});

test("the SBOM identifies packages as scanners expect, and lists the sources of linked code", async () => {
  const [npm, debian] = [await load<object>("sbom", "npmComponent"), await load<object>("sbom", "debianComponent")];
  expect(
    npm("node_modules/a/node_modules/@b/c", { version: "1.0.0", license: "SEE LICENSE", integrity: "sha512-/w==" }),
  ).toEqual({
    name: "@b/c",
    version: "1.0.0",
    purl: "pkg:npm/%40b/c@1.0.0",
    checksum: { algorithm: "SHA512", checksumValue: "ff" },
  });
  const control = "Source: busybox (1:1.35.0-4)\nArchitecture: arm64\nBuilt-Using: glibc (= 2.36-9)\n";
  expect(debian({ name: "busybox-static", version: "1:1.35.0-4+b1", control })).toMatchObject({
    purl: "pkg:deb/debian/busybox-static@1%3A1.35.0-4%2Bb1?arch=arm64&distro=debian-12&upstream=busybox%401%3A1.35.0-4",
    license: "GPL-2.0-only",
    source: "built from Debian's source packages busybox (= 1:1.35.0-4), glibc (= 2.36-9)",
  });
});
