/** `kontiki consume` with a registry: records are decoded on their way to the output. */
import { partitionKey } from "../../client/cluster/topic-partition.js";
import type { RegistryClient } from "../../client/schemas/registry-client.js";
import { Semaphore } from "../../platform/base/semaphore.js";
import type { Clock } from "../../platform/world/clock.js";
import type { RecordPart } from "../../protocol/schemas/schema-id-framing.js";
import type { Printed } from "../records/consume-format-string.js";
import type { Output } from "../records/printer.js";
import { UnreadNotes } from "./format-decoded-records.js";
import { RecordDecoder, type RecordOrigin } from "./record-decoder.js";

/** @param parts whether the key and the value are printed */
export function decoding(
  registry: RegistryClient,
  clock: Pick<Clock, "nowMs">,
  parts: { readonly [part in RecordPart]: boolean },
  output: Pick<Output, "note"> & { show(records: readonly Printed[]): Promise<void> },
  { mapEntries }: Pick<RecordOrigin, "mapEntries"> = {},
): Output["show"] {
  const decoder = new RecordDecoder(registry, clock);
  const notes = new UnreadNotes((text) => output.note(text));
  // The Printer counts on slices being written in the order in which they were handed over.
  const inOrder = new Semaphore(1);
  return (records) =>
    inOrder.run(async () => {
      const all = await decoder.decodeAll(
        records.map(({ topic, key, value, headers }) => ({
          topic,
          mapEntries,
          key: parts.key ? key : null,
          value: parts.value ? value : null,
          headers,
        })),
      );
      const printed = records.map((record, i): Printed => ({ ...record, decoded: all[i] }));
      for (const record of printed) {
        if (record.decoded === undefined) continue;
        const where = () => `${partitionKey(record)} at offset ${record.offset}`;
        notes.add("key", record.decoded.key, where);
        notes.add("value", record.decoded.value, where);
      }
      return output.show(printed);
    });
}
