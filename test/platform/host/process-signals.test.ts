/** What a process can tell of how it was started, from what Linux shows of it. */
import { expect, test } from "vitest";
import { isAwaitedByNpm } from "../../../src/platform/host/process/parent-exit-and-ipc.js";
import { ignoresHangup, missedSignal } from "../../../src/platform/host/process/signals.js";

const status = (name: string, mask: string) =>
  `Name:\tnode\nSigBlk:\t0000000000000000\n${name}:\t${mask}\nCapInh:\t0000000000000000\n`;

test.each([
  ["0000000100004602", null], // both handlers are there
  ["0000000100000602", "SIGTERM"],
  ["0000000100004600", "SIGINT"],
  ["0000000100000600", null], // a Node that sets none: a start must not end for that
])("a signal that came while Node was starting is known by the handler that is gone: %s", (mask, signal) => {
  expect(missedSignal(status("SigCgt", mask))).toBe(signal);
});

test("a signal is not missed where the system tells nothing", () => expect(missedSignal("")).toBeNull());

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
])("SIGHUP is ignored as whoever started this process wished: %s", (_, how, ignored) =>
  expect(ignoresHangup(how)).toBe(ignored),
);

test.each([
  ["node dist/main.js dev", true],
  ["kontiki dev --nodes 1 > kafka.log 2>&1", true],
  ["npm run build && kontiki dev", true],
  ['"/a folder/node_modules/.bin/kontiki" dev', true],
  ["kontiki", true], // npx: what follows comes apart
  ["kontiki dev & wait-on tcp:9092", false], // the script goes on, and the cluster outlives it
  ["kontiki dev &", false],
  ["vitest run", false], // some program that has started a cluster
  [undefined, false],
])("npm waits for this process if its script says so: %s", (script, awaited) =>
  expect(isAwaitedByNpm(script)).toBe(awaited),
);
