/** Writes a new version to the files that repeat it: `npm version minor --no-git-tag-version` runs it. */
import { readFileSync, writeFileSync } from "node:fs";

export const VERSIONED = [
  "README.md",
  "docs/start/local.md",
  "docs/start/docker.md",
  "docs/start/kubernetes.md",
  "docs/start/takeover.md",
  "docs/operate/kubernetes-disks.md",
  "docs/operate/kubernetes-security.md",
  "docs/operate/kubernetes-upgrade.md",
  "deploy/README.md",
  "deploy/Dockerfile",
  "deploy/chart/Chart.yaml",
  "src/client/connection/version.ts",
  "test/kubernetes/chart/teams.mjs",
  "test/kubernetes/chart/written.mjs",
];

const { npm_old_version: before, npm_new_version: after } = process.env;
if (before !== undefined && after !== undefined)
  for (const file of VERSIONED) writeFileSync(file, readFileSync(file, "utf8").replaceAll(before, after));
