// Installs the package with Yarn's defaults. Plug'n'Play keeps it in a ZIP file, and replaces parts of node:fs.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";

const require = createRequire(import.meta.url);
const cwd = fs.mkdtempSync(join(tmpdir(), "project-"));
const registry = new URL(execFileSync("npm", ["config", "get", "registry"], { cwd, encoding: "utf8" }));
const env = {
  ...process.env,
  YARN_NPM_REGISTRY_SERVER: registry.href,
  YARN_GLOBAL_FOLDER: resolve("../yarn-cache"),
  YARN_ENABLE_TELEMETRY: "0",
};
const program = require.resolve("@yarnpkg/cli-dist/bin/yarn.js");
const yarn = (...words) => execFileSync(process.execPath, [program, ...words], { cwd, env, stdio: "inherit" });

fs.writeFileSync(join(cwd, "package.json"), "{}");
fs.writeFileSync(join(cwd, "yarn.lock"), "");
fs.copyFileSync("../scenarios.cjs", join(cwd, "scenarios.cjs"));
fs.copyFileSync("shop.cjs", join(cwd, "shop.cjs"));
const packed = resolve(`../kontiki-${require("kontiki/package.json").version}.tgz`);
yarn("add", `kontiki@file:${packed}`, `kafkajs@${require("kafkajs/package.json").version}`);
assert.ok(fs.existsSync(join(cwd, ".pnp.cjs")));
yarn("node", "shop.cjs");
