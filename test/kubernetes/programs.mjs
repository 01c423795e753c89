/**
 * Downloads Kubernetes, CoreDNS and Helm from conda-forge into a cache, pinned by checksum. The programs need only
 * the C library, so the packages are unpacked without conda. Run as a script, this file downloads those of the lab.
 */
import { spawnSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { mkdirSync, renameSync, symlinkSync } from "node:fs";
import { homedir } from "node:os";
import { join, resolve } from "node:path";

const CONDA_PACKAGE = join(import.meta.dirname, "../../.ci/checks/conda-package");
const PACKAGES = [
  {
    file: "kubernetes-server-1.34.3-h6950dcc_0",
    sha256: "631a0431adb3dde7c9599b4dc0f8b8b2c53d2c7bb3b1dc558f66adef0024c907",
    programs: ["kube-apiserver", "kube-controller-manager", "kube-scheduler"],
  },
  {
    file: "kubernetes-node-1.34.3-h6950dcc_0",
    sha256: "d1f62e267993e810823d9feecd9937b0295115d285a703e345630a9df4131c16",
    programs: ["kubelet", "kube-proxy"],
  },
  {
    file: "kubernetes-client-1.34.3-h6950dcc_0",
    sha256: "1d64241b9bc5bd6513094543b98e19ce80918b9df392cee6e001aebaafadcc8e",
    programs: ["kubectl"],
  },
  {
    file: "coredns-1.8.4-ha8f183a_0.tar.bz2",
    sha256: "c08a38880c25d4e5ac2be81f308530d3be55a25b7ee6cbeea67552a449273c7e",
    programs: ["coredns"],
  },
  {
    file: "kubernetes-helm-3.17.3-h519d9b9_0", // the oldest minor version that the chart supports
    sha256: "5578eb8cdeed638c2ecfe255c458caeca5a8a69fcc30c70513fc7fd9935ebec4",
    programs: ["helm3"],
  },
  {
    file: "kubernetes-helm-4.1.3-h519d9b9_0",
    sha256: "8c8fbc224bbff34cfebed75cb06fc79695bc86d19fb9d6e751e6878068666edf",
    programs: ["helm4"],
  },
  {
    file: "traefik-3.7.1-h1266ff2_0",
    sha256: "3b807f754028a8c3df7e3f3abc88c441b33dc6d85601ec14faaca91b106a448a",
    programs: ["traefik"],
    isOnDemand: true, // only one scenario needs it
  },
  {
    file: "minio-server-2025.01.20.14.49.07-hbcca054_1",
    sha256: "64ec235861580506d91aea596e7459afe2587322567246a35b247318606db43b",
    programs: ["minio"],
    isOnDemand: true,
  },
];

export const CACHE = resolve(
  process.env.KUBE_LAB_CACHE || join(process.env.XDG_CACHE_HOME || join(homedir(), ".cache"), "kube-lab"),
);
export const HAS_PINNED_PROGRAMS = process.platform === "linux" && process.arch === "x64";
export const programPath = (name) => join(CACHE, "programs", name);

export function requireInstalled(...names) {
  const missing = names.filter((name) => spawnSync(name, ["--help"], { stdio: "ignore" }).error !== undefined);
  if (missing.length > 0) throw new Error(`not found in PATH: install ${missing.join(", ")}`);
}

function install({ file, sha256, programs }) {
  // The packages stay inside CACHE, because the lab's machines cannot see every directory of the host.
  const { status, stdout, stderr } = spawnSync("bash", [CONDA_PACKAGE, `linux-64/${file}`, sha256], {
    env: { ...process.env, XDG_CACHE_HOME: CACHE },
    encoding: "utf8",
  });
  if (status !== 0) throw new Error(stderr.trim());
  mkdirSync(programPath(""), { recursive: true });
  for (const name of programs) {
    const link = programPath(`${name}.${randomUUID()}`);
    symlinkSync(join(stdout.trim(), "bin", name.replace(/\d$/, "")), link);
    renameSync(link, programPath(name)); // A concurrent run never finds the program missing.
  }
}

/** Downloads the named programs, unless the cache has their pinned versions. */
export function fetchPrograms(names) {
  if (!HAS_PINNED_PROGRAMS) throw new Error(`the pinned builds of ${names.join(", ")} need Linux on x86-64`);
  requireInstalled("bash");
  for (const pinned of PACKAGES) if (pinned.programs.some((name) => names.includes(name))) install(pinned);
}

if (process.argv[1] === import.meta.filename) {
  try {
    fetchPrograms(PACKAGES.flatMap(({ programs, isOnDemand }) => (isOnDemand ? [] : programs)));
  } catch (error) {
    console.error(error.message);
    process.exitCode = 1;
  }
}
