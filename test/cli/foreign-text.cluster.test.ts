/** Client-supplied text can neither control a terminal nor forge an output line. */
import { execFileSync } from "node:child_process";
import { Kafka, logLevel } from "kafkajs";
import { expect, onTestFinished, test, vi } from "vitest";
import { parse } from "yaml";
import { LiveLine } from "../../src/cli/output/live-line.js";
import { quoted } from "../../src/platform/format/shell-quoting.js";
import { forPeople, rememberUntrusted } from "../../src/platform/host/output-injection-guard.js";
import { NodeLogSummarizer } from "../../src/platform/host/process/node-log-summarizer.js";
import { startTestCluster } from "../../src/testing.js";
import { typed } from "../tools/backup/shell.js";

const hostile = (what: string) => `${what}\u001b[31m\u009b2J\r\u0007\nforged ${what}`;

test("no command prints a client's names raw, and JSON, YAML and records keep them", async () => {
  const kafka = await startTestCluster({ topics: { orders: {} } });
  const client = new Kafka({ clientId: hostile("app"), brokers: [...kafka.bootstrap], logLevel: logLevel.NOTHING });
  const [GROUP, ID] = [hostile("group"), hostile("id")];
  const [consumer, producer] = [client.consumer({ groupId: GROUP }), client.producer({ transactionalId: ID })];
  onTestFinished(async () => {
    await Promise.all([consumer.disconnect(), producer.disconnect()]);
    await kafka.close();
  });
  await consumer.subscribe({ topic: "orders" });
  await consumer.run({ eachMessage: () => Promise.resolve() });
  await producer.connect();
  await (await producer.transaction()).send({ topic: "orders", messages: [{ value: hostile("value") }] });
  const run = async (line: string) => (await typed(`kontiki ${line}`, kafka, { GROUP, ID })).said;

  // A transaction is reported only after it has been open for a while.
  await expect.poll(() => run("explain partition orders 0"), { timeout: 40_000, interval: 500 }).toContain("forged");
  for (const line of [
    'groups describe "$GROUP"',
    'groups delete "$GROUP" --dry-run',
    'explain group "$GROUP"',
    "explain partition orders 0",
    'transactions describe "$ID"',
  ]) {
    const said = await run(line);
    expect(said, line).toContain("forged");
    expect(said, line).not.toMatch(/[^\P{Cc}\n]|^forged/mu);
  }
  await run('groups alter "$GROUP" --config consumer.session.timeout.ms=50000');
  const [json, yaml] = [await run("groups list --json"), await run("export")];
  expect(json + yaml).not.toMatch(/[^\P{Cc}\n]/u);
  expect(JSON.stringify(JSON.parse(json))).toContain(JSON.stringify(GROUP));
  expect(Object.keys((parse(yaml) as { groups: object }).groups)).toEqual([GROUP]);
  expect(await run("consume orders --from earliest --max 1 --raw --isolation-level read_uncommitted")).toBe(
    hostile("value"),
  );
}, 240_000);

test("only the line breaks of names are escaped", () => {
  rememberUntrusted({ members: [{ id: "a\nb", bytes: Buffer.from("c\nd") }, "b\nc", "\n"] });
  expect(forPeople("a\nb\nc\nd\n\te")).toBe("a\\u000ab\\u000ac\nd\n\te");
});

test("a progress line keeps its own escape sequences, and a node's event stays on one line", () => {
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  new LiveLine(80, "stderr").showNow("a\u001b\nb");
  expect(write.mock.calls).toEqual([["\r\u001b[Ka\\u001b\\u000ab"]]);
  const shown: string[] = [];
  new NodeLogSummarizer((text) => shown.push(text), vi.fn()).line(
    1,
    JSON.stringify({ level: "warn", client: hostile("a") }),
  );
  expect(shown).toEqual([expect.stringMatching(/^\P{Cc}*forged a\n$/u)]);
});

test.skipIf(process.platform === "win32")("a name in an advised command can be copied into a shell", () => {
  const name = `${hostile("it's")} "\\n`;
  expect(quoted(name)).not.toMatch(/[\p{Cc}"]/u);
  expect(execFileSync("bash", ["-c", `printf %s ${quoted(name)}`], { encoding: "utf8" })).toBe(name);
});
