/**
 * Handles stop signals. A server catches them from launch (launch.ts), and exits immediately if no handler is
 * registered yet, since it has acknowledged nothing. The same applies to PID 1 in a container, for which the kernel
 * ignores unhandled signals.
 */
import * as fs from "node:fs";
import { isMainThread } from "node:worker_threads";
import { stopAsked } from "./ipc-stop-message.js";

export type StopSignal = "SIGINT" | "SIGTERM" | "SIGHUP";

const NUMBERS: { readonly [signal in StopSignal]: number } = { SIGHUP: 1, SIGINT: 2, SIGTERM: 15 };

let staysOn: boolean | null = null;
let hungUp = false;

/** Called for each signal that asks the process to stop, including repeated ones. */
export function onStopSignal(callback: (signal: StopSignal) => void): void {
  for (const signal of handledSignals()) process.on(signal, () => callback(signal));
}

/** Whether the terminal was closed, and this process was started to outlive it. */
export function hasOutlivedTerminal(): boolean {
  return hungUp;
}

/** To be called first in a process. */
export function handleStopSignals(): void {
  if (!isMainThread) return;
  // Read before our handlers replace Node's.
  const missed = process.pid === 1 ? missedSignal(procFile("self/status")) : null;
  const signals = handledSignals();
  // These listeners are never removed, because a signal in delivery could be lost.
  if (process.pid === 1 || isServer())
    for (const signal of signals) process.on(signal, () => exitUnlessHandled(signal));
  if (missed !== null) process.emit(missed, missed);
  if (process.platform === "win32") handleStopMessages();
}

/** On Windows, a signal from another process would terminate this one without running its handlers. */
function handleStopMessages(): void {
  if (process.connected !== true) return; // no channel, no messages
  process.on("message", (message) => {
    const signal = stopAsked(message);
    if (signal !== null) process.emit(signal, signal);
  });
  process.channel?.unref();
}

function handledSignals(): readonly StopSignal[] {
  return isHangupIgnored() ? ["SIGINT", "SIGTERM"] : ["SIGINT", "SIGTERM", "SIGHUP"];
}

/** @returns whether SIGHUP is ignored */
function isHangupIgnored(): boolean {
  if (staysOn !== null) return staysOn;
  staysOn = ignoresHangup({
    by: process.env["_"],
    standardInput: standardInput(),
    parentStatus: procFile(`${process.ppid}/status`),
  });
  if (staysOn) process.on("SIGHUP", () => (hungUp = true));
  return staysOn;
}

function exitUnlessHandled(signal: StopSignal): void {
  if (process.listenerCount(signal) === 1) process.exit(isServer() ? 0 : 128 + NUMBERS[signal]);
}

function isServer(): boolean {
  return ["node", "dev", "zookeeper"].includes(process.argv[2] ?? "");
}

/**
 * A signal that arrived while Node was starting. Node's handler at that time runs once and then raises the signal
 * again, which process 1 ignores. Afterwards, only one of the two handlers is left. (If both are missing, this version
 * of Node works differently.)
 * @param status /proc/self/status
 */
export function missedSignal(status: string): StopSignal | null {
  const caught = signals(status, "SigCgt");
  const [int, term] = [has(caught, "SIGINT"), has(caught, "SIGTERM")];
  if (int === term) return null;
  return int ? "SIGTERM" : "SIGINT";
}

export interface StartConditions {
  /** The variable `_`, which shells set to the command. */
  readonly by: string | undefined;
  /** Null if unknown. */
  readonly standardInput: { readonly path: string; readonly writeOnly: boolean } | null;
  readonly parentStatus: string;
}

/**
 * Whether SIGHUP was ignored when this process was started, by nohup or by `trap '' HUP`. Node resets it before our
 * code runs, so this looks for traces: the name nohup, the unreadable /dev/null with which it replaces a terminal, or a
 * parent that ignores the signal.
 */
export function ignoresHangup({ by, standardInput, parentStatus }: StartConditions): boolean {
  if (by?.split("/").at(-1) === "nohup") return true;
  if (standardInput !== null && standardInput.path === "/dev/null" && standardInput.writeOnly) return true;
  return has(signals(parentStatus, "SigIgn"), "SIGHUP");
}

function signals(status: string, which: "SigCgt" | "SigIgn"): bigint {
  const mask = new RegExp(`^${which}:\\s*([0-9a-f]+)$`, "m").exec(status)?.[1];
  return mask === undefined ? 0n : BigInt(`0x${mask}`);
}

function has(mask: bigint, signal: StopSignal): boolean {
  return ((mask >> BigInt(NUMBERS[signal] - 1)) & 1n) === 1n;
}

function standardInput(): StartConditions["standardInput"] {
  const flags = /^flags:\s*([0-7]+)$/m.exec(procFile("self/fdinfo/0"))?.[1];
  if (flags === undefined) return null;
  try {
    return { path: fs.readlinkSync("/proc/self/fd/0"), writeOnly: (parseInt(flags, 8) & 3) === fs.constants.O_WRONLY };
  } catch {
    return null;
  }
}

/** A file below /proc; empty on other systems, or if the process has ended. */
export function procFile(name: string): string {
  try {
    return fs.readFileSync(`/proc/${name}`, "utf8");
  } catch {
    return "";
  }
}
