/**
 * Runs an image that umoci has unpacked as its config.json says: user, folder, variables, command. whole.sh gives it mounts, processes and a loopback of its own.
 *
 *   node contained.mjs BUNDLE ARCH
 */
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";

const [bundle, arch] = process.argv.slice(2);
const root = join(bundle, "rootfs");
const { user, cwd, env, args } = JSON.parse(readFileSync(join(bundle, "config.json"), "utf8")).process;
const isEmulated = arch !== { x64: "amd64", arm64: "arm64" }[process.arch];
const emulator = isEmulated ? ["/qemu"] : [];

execFileSync("ip", ["link", "set", "lo", "up"]);
for (const folder of ["proc", "dev"]) mkdirSync(join(root, folder), { recursive: true });
execFileSync("mount", ["-t", "proc", "proc", join(root, "proc")]);
for (const device of ["dev/null", "dev/urandom"]) {
  writeFileSync(join(root, device), "");
  execFileSync("mount", ["--bind", `/${device}`, join(root, device)]);
}
writeFileSync(join(root, "etc/hosts"), "127.0.0.1 localhost\n"); // as an engine does
if (isEmulated) copyFileSync(`/usr/bin/qemu-${{ amd64: "x86_64", arm64: "aarch64" }[arch]}-static`, join(root, "qemu"));

const as = [`--root=${root}`, `--wd=${cwd}`, `--setuid=${user.uid}`, `--setgid=${user.gid}`];
const inside = (command) => ["-i", ...env, "/usr/bin/unshare", ...as, ...emulator, ...command];
const run = (command, input) => execFileSync("env", inside(command), { input, encoding: "utf8", stdio: "pipe" });
const kontiki = (words, input) => run(["/usr/bin/node", "/app/kontiki", ...words.split(" ")], input);

assert.equal(user.uid, 10001);
for (const shell of ["/bin/sh", "/bin/bash"]) assert.equal(run([shell, "-c", "echo $PWD"]), "/data\n");
const compiled =
  'Object.keys(require("/app/package.json").optionalDependencies).forEach((name) => require(`/app/node_modules/${name}`))';
assert.equal(run(["/usr/bin/node", "-p", `${compiled}; process.arch`]).trim(), arch.replace("amd64", "x64"));

// QEMU emulates one program and not those that it starts, so there the start scripts are skipped.
const command = isEmulated ? ["/usr/bin/node", "/app/dist/cli/image/main.js", "run"] : args;
const node = spawn("env", inside(command), { stdio: ["ignore", "inherit", "inherit"] });
const ended = once(node, "exit");
for (let tries = 1; ; tries++) {
  try {
    kontiki("topics create orders");
    break;
  } catch (error) {
    await pause(1000);
    if (tries === 30 || node.exitCode !== null) throw error;
  }
}
kontiki("produce orders", "3 books\n");
assert.equal(kontiki("consume orders --no-follow"), "3 books\n");
node.kill("SIGTERM");
assert.deepEqual(await ended, [0, null]);
