/** Helm 3 and 4, Kubernetes' types and a YAML parser. They are too large for devDependencies, so they are cached. */
import { execFile, execFileSync } from "node:child_process";
import { existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { homedir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { fetchPrograms, programPath } from "../programs.mjs";

const PACKAGES = ["kubernetes-models@5.1.0", "@kubernetes-models/prometheus-operator@6.0.0", "yaml@2.9.1"];
export const MAJORS = ["3", "4"];

const cache = join(process.env.XDG_CACHE_HOME || join(homedir(), ".cache"), "kontiki-helm", "2"); // another number where the list above changes
export const modules = join(cache, "node_modules");
/** Packages of the cache; some are modules of the newer kind, so `import()` their paths. */
export const fromCache = createRequire(join(cache, "package.json"));

/** @throws if they cannot be downloaded */
export function install() {
  fetchPrograms(MAJORS.map((major) => `helm${major}`));
  if (existsSync(join(cache, "package.json"))) return;
  const making = `${cache}-${process.pid}`;
  try {
    mkdirSync(making, { recursive: true });
    execFileSync(
      "npm",
      [
        "install",
        "--prefix",
        making,
        "--no-save",
        "--legacy-peer-deps",
        "--ignore-scripts",
        "--no-audit",
        "--no-fund",
        "--loglevel=error",
        ...PACKAGES,
      ],
      {
        stdio: ["ignore", "ignore", "pipe"],
        encoding: "utf8",
        timeout: 240_000,
      },
    );
    writeFileSync(join(making, "package.json"), '{"private":true}\n');
    rmSync(cache, { recursive: true, force: true });
    renameSync(making, cache);
  } finally {
    rmSync(making, { recursive: true, force: true });
  }
}

/** Only ever asked to render: it knows of no cluster. @returns what it printed. @throws Error with what it said */
export async function helm(major, ...given) {
  const home = join(cache, "home");
  const env = {
    PATH: process.env.PATH,
    HOME: home,
    HELM_CACHE_HOME: home,
    HELM_CONFIG_HOME: home,
    HELM_DATA_HOME: home,
    KUBECONFIG: "/dev/null",
  };
  try {
    return (
      await promisify(execFile)(programPath(`helm${major}`), given, { env, timeout: 60_000, maxBuffer: 64 << 20 })
    ).stdout;
  } catch (error) {
    throw new Error(String(error.stdout + error.stderr).trim());
  }
}
