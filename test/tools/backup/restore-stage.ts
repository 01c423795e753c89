/** Helpers for restore tests: the real CLI, the commands that its messages suggest, and clusters with a small disk. */
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { expect, onTestFinished, vi } from "vitest";
import { quoted } from "../../../src/platform/format/shell-quoting.js";
import { MachineDisk } from "../../../src/testing/sim-host/machine-disk.js";
import type { TestCluster, TestClusterOptions } from "../../../src/testing.js";
import { client, cluster, producerOf } from "../../testing/kit/stage.js";

export const MIB = 2 ** 20;
export const PROGRAM = `${quoted(process.execPath)} ${quoted(`${process.cwd()}/dist/main.js`)}`;

/** Runs a command in a shell, exactly as it was printed. @param at the command's default cluster */
export function started(command: string, at?: TestCluster) {
  const env = { ...process.env, KONTIKI_BOOTSTRAP: at?.bootstrap.join(",") };
  const child = spawn("sh", ["-c", `exec ${command.replace(/^kontiki/, () => PROGRAM)}`], { env });
  onTestFinished(() => void child.kill("SIGKILL"));
  let said = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (bytes: Buffer) => (said += bytes.toString()));
  const ended = new Promise<number | null>((resolve) => child.on("close", resolve));
  return { child, said: () => said, ended: ended.then((code) => ({ code, said })) };
}

export const commandsIn = (text: string): readonly string[] =>
  Array.from(text.matchAll(/"(kontiki [^"]*)"/g), ([, command = ""]) => command);

/** Runs the nth command that a message suggests, and expects it to succeed. @returns the command's output */
export async function follow(message: string, at?: TestCluster, nth = 0): Promise<string> {
  const { code, said } = await started(commandsIn(message)[nth] ?? "false", at).ended;
  expect(code, `${message}\n${said}`).toBe(0);
  return said;
}

/** One broker with 16 MiB: its reserve is 2 MiB, and it deletes under pressure below 4 MiB. */
export async function smallCluster(underPressure: "keep" | "delete", topics: TestClusterOptions["topics"] = {}) {
  const disks = vi.spyOn(MachineDisk.prototype, "fault");
  const kafka = await cluster({ nodes: 1, topics, settings: { "kontiki.retention.under.pressure": underPressure } });
  const volume = (disks.mock.contexts[0] as MachineDisk).volume("/");
  disks.mockRestore();
  volume.capacityBytes = 16 * MIB;
  return { kafka, volume };
}

/** Writes four single-record batches per MiB. */
export async function fill(kafka: TestCluster, mebibytes: number, topic = "orders"): Promise<void> {
  const { send } = await producerOf(client(kafka));
  for (let i = 0; i < 4 * mebibytes; i++) await send([randomBytes(MIB / 8).toString("hex")], { topic });
}
