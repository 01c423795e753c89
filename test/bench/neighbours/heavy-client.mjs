/** Starts the processes of heavy.mjs, and writes the records that they read. */
import { join } from "node:path";
import { range, until } from "../aged/client.mjs";
import { Client } from "../comparison/client.mjs";
import { makeBatch } from "../lib/raw-client.mjs";

/** The process's first event is "ready", and `ask("totals")` returns its totals. */
export const startHeavy = ({ kind, ...options }) =>
  new Client(process.execPath, [join(import.meta.dirname, "heavy.mjs"), kind, JSON.stringify(options)]);

/** Writes more to each partition than one fetch returns. */
export async function writeBacklog(client, topic) {
  const batch = makeBatch(64, 1_000);
  for (const _ of range(20)) await until(`a write to ${topic}`, () => client.sendToAll(topic, batch).then(() => true));
}
