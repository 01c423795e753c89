/** Values files of released charts, as their commits have them: what was accepted is accepted, after the upgrade step. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { helm, MAJORS } from "./tools.mjs";

const git = (repository, ...words) =>
  execFileSync("git", words, { cwd: repository, encoding: "utf8", stdio: ["ignore", "pipe", "ignore"] });

/** @returns texts of different files, by commit and path; none where this clone does not hold those commits */
function valuesFiles(repository) {
  const files = new Map();
  for (const commit of readdirSync(join(repository, "test/harness/released")).filter((name) =>
    /^[0-9a-f]{7,}$/.test(name),
  )) {
    let paths = "";
    try {
      paths = git(repository, "ls-tree", "-r", "--name-only", commit, "deploy/chart");
    } catch {
      continue; // a shallow clone
    }
    for (const path of paths.match(/^deploy\/chart\/(ci\/.*|values.*)\.yaml$/gm) ?? [])
      files.set(git(repository, "show", `${commit}:${path}`), `${commit}:${path}`);
  }
  return files;
}

/** @returns how many were tried, and those that are refused, with the reason */
export async function releasedValues(repository) {
  const work = mkdtempSync(join(tmpdir(), "kontiki-released-"));
  const files = [...valuesFiles(repository)];
  const wrong = [];
  for (const [i, [text, name]] of files.entries()) {
    const file = join(work, `released-${i}.yaml`);
    writeFileSync(file, text);
    const major = MAJORS[i % MAJORS.length];
    const step = name.endsWith("external-lb.yaml") ? ["--set", "service.loadBalancerSourceRanges={10.0.0.0/8}"] : [];
    await helm(major, "template", "r", join(repository, "deploy/chart"), "--values", file, ...step).catch((error) =>
      wrong.push(`${name}: ${error.message}`),
    );
  }
  rmSync(work, { recursive: true });
  return { count: files.length, wrong };
}
