/** Tests how a process detects the way it was started, from the process status that Linux exposes. */
import { expect, test } from "vitest";
import { isAwaitedByNpm } from "../../../src/platform/host/process/parent-exit-and-ipc.js";
import { ignoresHangup, missedSignal } from "../../../src/platform/host/process/signals.js";

const status = (name: string, mask: string) =>
  `Name:\tnode\nSigBlk:\t0000000000000000\n${name}:\t${mask}\nCapInh:\t0000000000000000\n`;

test.each([
  ["0000000100004602", null], // both handlers are installed
  ["0000000100000602", "SIGTERM"],
  ["0000000100004600", "SIGINT"],
  ["0000000100000600", null], // a Node version that installs no handlers must not abort startup
])("a signal received during Node's startup is detected by its missing handler: %s", (mask, signal) => {
  expect(missedSignal(status("SigCgt", mask))).toBe(signal);
});

test("no missed signal is reported if the process status is unavailable", () => expect(missedSignal("")).toBeNull());

const plain = {
  by: "/usr/bin/node",
  standardInput: { path: "/dev/pts/0", writeOnly: false },
  parentStatus: status("SigIgn", "0000000000384004"),
};

test.each([
  ["a shell, in a terminal", plain, false],
  [
    "a service manager",
    { by: undefined, standardInput: { path: "/dev/null", writeOnly: false }, parentStatus: "" },
    false,
  ],
  ["a system that tells nothing", { by: undefined, standardInput: null, parentStatus: "" }, false],
  ["nohup, by its name", { ...plain, by: "/usr/bin/nohup" }, true],
  [
    "nohup, by what it puts in the terminal's place",
    { ...plain, standardInput: { path: "/dev/null", writeOnly: true } },
    true,
  ],
  ["a script that ignores it", { ...plain, parentStatus: status("SigIgn", "0000000000000001") }, true],
])("SIGHUP is ignored only if the parent process requested it: %s", (_, how, ignored) =>
  expect(ignoresHangup(how)).toBe(ignored),
);

test.each([
  ["node dist/main.js dev", true],
  ["kontiki dev --nodes 1 > kafka.log 2>&1", true],
  ["npm run build && kontiki dev", true],
  ['"/a folder/node_modules/.bin/kontiki" dev', true],
  ["kontiki", true], // npx passes the arguments separately
  ["kontiki dev & wait-on tcp:9092", false], // the script continues, and the cluster outlives it
  ["kontiki dev &", false],
  ["vitest run", false], // another program that started a cluster
  [undefined, false],
])("the npm script determines whether npm waits for this process: %s", (script, awaited) =>
  expect(isAwaitedByNpm(script)).toBe(awaited),
);
