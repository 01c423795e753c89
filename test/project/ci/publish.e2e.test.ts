/** `.ci/release/publish`, with stand-ins for npm, skopeo, Helm and gh. */
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";

const ROOT = join(__dirname, "../../..");
const NPM = "http://127.0.0.1:1";
const OIDC = {
  ACTIONS_ID_TOKEN_REQUEST_URL: NPM,
  GITHUB_SERVER_URL: "https://git.test",
  GITHUB_REPOSITORY: "Owner/kontiki",
};
const REPOSITORY = "Owner/kontiki";
/** The registry has the package of the release directory. */
const SAME_PACKAGE = `"npm view") echo "\\"sha512-$(openssl sha512 -binary npm/* | base64 -w0)\\"";;`;

/**
 * @param cases branches of a shell `case` on "PROGRAM COMMAND", such as "npm view" or "gh upload"
 * @param before runs in the release directory
 */
function publish({ version = "1.2.3", cases = "", before = ":", env = {}, repository = "" }) {
  const cwd = mkdtempSync(join(tmpdir(), "ci-publish-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  for (const name of ["bin", "npm", "chart", "docker", "sbom", "package"]) mkdirSync(join(cwd, name));
  writeFileSync(join(cwd, "package/package.json"), '{"repository":{"url":"git+https://git.test/Owner/kontiki.git"}}');
  cpSync(join(ROOT, "deploy/chart/values.yaml"), join(cwd, "kontiki/values.yaml"));
  for (const name of ["npm", "skopeo", "helm", "gh"]) {
    const standIn = `#!/bin/sh
      [ "$1" != release ] || shift
      echo "${name} $*" >>calls
      case "${name} $1" in ${cases}
        "npm view") echo E404; exit 1;;
        "helm package") cat "$2/values.yaml";;
        "gh view") echo "release not found" >&2; exit 1;;
        "gh upload") shift 5; mkdir assets; cp "$@" assets; cd assets; sha256sum --check SHA256SUMS;;
      esac`;
    writeFileSync(join(cwd, "bin", name), standIn, { mode: 0o755 });
  }
  const script = `touch calls
    tar -czf npm/kontiki-${version}.tgz package; tar -czf chart/kontiki-${version}.tgz kontiki
    touch docker/kontiki-${version}-linux-amd64.tar sbom/kontiki-${version}-linux-amd64.spdx.json
    sha256sum npm/* chart/* docker/* sbom/* >SHA256SUMS; ${before}
    PATH=$PWD/bin:$PATH bash "$0" . 127.0.0.1:1/Owner ${NPM} ${repository}`;
  const result = spawnSync("bash", ["-c", script, join(ROOT, ".ci/release/publish")], {
    cwd,
    encoding: "utf8",
    env: { PATH: process.env["PATH"], ...env },
  });
  return {
    ...result,
    uploads:
      readFileSync(join(cwd, "calls"), "utf8").match(
        /^\w+ (copy|push|publish|create|upload|edit) (?!.*--dry-run).*/gm,
      ) ?? [],
  };
}

const commands = (calls: readonly string[]) => calls.map((call) => call.split(" ", 2).join(" "));

test.each([
  ["1.2.3", "latest"],
  ["1.2.3-rc.1", "next"],
])("version %s is published as an image, a chart that uses it, and npm's %s package", (version, tag) => {
  const { status, stdout, uploads } = publish({ version });
  expect(status).toBe(0);
  expect(stdout).toContain("image:\n  repository: 127.0.0.1:1/owner/kontiki\n");
  expect(uploads).toEqual([
    `skopeo copy --all --preserve-digests oci:image:${version} docker://127.0.0.1:1/owner/kontiki:${version}`,
    expect.stringContaining(`/kontiki-${version}.tgz oci://127.0.0.1:1/owner/charts`),
    `npm publish ./npm/kontiki-${version}.tgz --tag ${tag} --loglevel=warn --registry=${NPM}`,
  ]);
});

test.each([
  ["is not an intact release", { before: "echo >>npm/kontiki-1.2.3.tgz" }],
  ["log in to", { cases: '"npm whoami") exit 1;;' }],
  ["already has kontiki 1.2.3", { cases: '"npm view") echo 1.2.3;;' }],
  ["already has kontiki 1.2.3: release", { cases: SAME_PACKAGE }],
  ["has a different build", { repository: REPOSITORY, cases: '"npm view") echo sha512-other;;' }],
  ["already has the release v1.2.3", { repository: REPOSITORY, cases: `${SAME_PACKAGE} "gh view") echo false;;` }],
  ["has the release v1.2.3: HTTP 503", { repository: REPOSITORY, cases: '"gh view") echo HTTP 503 >&2; exit 1;;' }],
  ["cannot check whether", { cases: '"npm view") echo E503; exit 1;;' }],
  ["set repository.url", { env: { ...OIDC, GITHUB_REPOSITORY: "Other/kontiki" } }],
  ["a trusted publisher", { env: OIDC, cases: '"npm publish") echo This command requires you to be logged in >&2;;' }],
])("nothing is uploaded after the error '%s'", (message, options) => {
  const { status, stderr, uploads } = publish(options);
  expect([status, uploads]).toEqual([1, []]);
  expect(stderr).toContain(message);
});

test("a failed upload leaves the npm version unused, so the release can be retried", () => {
  const { status, uploads } = publish({ cases: '"helm push") exit 1;;' });
  expect([status, uploads.map((call) => call.split(" ")[0])]).toEqual([1, ["skopeo", "helm"]]);
});

test.each([
  ["1.2.3", false],
  ["1.2.3-rc.1", true],
])("the GitHub Release of %s has all artifacts, and stays a draft until the rest is published", (version, isPre) => {
  const { status, stdout, uploads } = publish({ version, repository: REPOSITORY });
  expect(status).toBe(0);
  expect(commands(uploads)).toEqual(["gh create", "gh upload", "skopeo copy", "helm push", "npm publish", "gh edit"]);
  expect(uploads[0]).toContain(`v${version} --repo ${REPOSITORY} --draft --verify-tag`);
  expect(uploads.at(-1)).toBe(`gh edit v${version} --repo ${REPOSITORY} --draft=false --prerelease=${isPre}`);
  expect(stdout.match(/\S+(?=: OK)/g)?.sort()).toEqual([
    `kontiki-${version}-linux-amd64.spdx.json`,
    `kontiki-${version}-linux-amd64.tar`,
    `kontiki-${version}.tgz`,
    `kontiki-chart-${version}.tgz`,
  ]);
});

test("the first tag completes a release whose package was uploaded by hand, without a trusted publisher", () => {
  const cases = `${SAME_PACKAGE} "npm publish" | "npm whoami") exit 1;;`;
  const { status, uploads } = publish({ env: OIDC, repository: REPOSITORY, cases });
  expect([status, commands(uploads)]).toEqual([0, ["gh create", "gh upload", "skopeo copy", "helm push", "gh edit"]]);
});

test("a failed upload leaves the GitHub Release a draft, which the next attempt reuses", () => {
  const failed = publish({ repository: REPOSITORY, cases: '"npm publish") exit 1;;' });
  expect([failed.status, commands(failed.uploads).at(-1)]).toEqual([1, "npm publish"]);
  const { status, uploads } = publish({ repository: REPOSITORY, cases: '"gh view") echo true;;' });
  expect([status, commands(uploads)]).toEqual([0, ["gh upload", "skopeo copy", "helm push", "npm publish", "gh edit"]]);
});

test("the release workflow publishes without a stored npm token", () => {
  const { status, uploads } = publish({ env: OIDC, cases: '"npm whoami") exit 1;;' });
  expect([status, uploads.length]).toEqual([0, 3]);
  const workflow = readFileSync(join(ROOT, ".github/workflows/release.yml"), "utf8");
  expect(workflow).toContain("id-token: write");
  // With registry-url, setup-node configures a placeholder token, which would hide a failed token exchange.
  expect(workflow).not.toMatch(/secrets\.|registry-url/);
});
