/** Exports a history as NDJSON, similar to Jepsen's histories. */
import { type Entry, valueText } from "./client-operation-history.js";

export class ExportedHistory {
  readonly entries: Entry[] = [];

  /** One line of JSON per entry. */
  *lines(): Generator<string, void, void> {
    for (const entry of this.entries) yield JSON.stringify(flat(entry));
  }
}

/** Flattens an entry, omitting references to other entries and fields that were set later. */
function flat(entry: Entry): object {
  const atMs = Math.round(entry.atMs * 1000) / 1000;
  const named = { f: entry.f, ...("type" in entry ? { type: entry.type } : {}), atMs };
  const isInvoke = "type" in entry && entry.type === "invoke";
  switch (entry.f) {
    case "write": {
      const { writer, index, partition, count, acks, transaction, offset, attempts, why } = entry.write;
      return {
        ...named,
        client: writer.client,
        writer: writer.number,
        batch: index,
        partition: partition.text,
        count,
        acks,
        ...(transaction === undefined ? {} : { transaction: transaction.number }),
        ...(isInvoke ? {} : { offset, attempts, why }),
      };
    }
    case "sequence-broken": {
      const { writer, index, partition } = entry.write;
      return { ...named, writer: writer.number, batch: index, partition: partition.text };
    }
    case "poll": {
      const { times: _, epochs: __, ...poll } = entry.poll;
      return { ...named, ...texts(poll), values: poll.values.map(valueText) };
    }
    case "transaction": {
      const { number, client, identity, asked, why } = entry.transaction;
      return { ...named, transaction: number, client, epoch: identity.epoch, asked, ...(isInvoke ? {} : { why }) };
    }
    case "commit": {
      const { member, generation, partition, offset, why } = entry.commit;
      const { name, group } = member;
      return {
        ...named,
        member: name,
        group,
        generation,
        partition: partition.text,
        offset,
        ...(isInvoke ? {} : { why }),
      };
    }
    case "admin": {
      const { client, work, why } = entry.op;
      return { ...named, client, ...texts(work), ...(isInvoke ? {} : { why }) };
    }
    case "delivery": {
      const { group, records, ...delivery } = entry.delivery;
      const shown = records.map(({ value, ...record }) => ({ ...record, value: valueText(value ?? undefined) }));
      return { ...named, group: group.name, ...texts(delivery), records: shown };
    }
    case "acknowledge": {
      const { member, group, partition, why } = entry.acknowledgement;
      // `verdict` is the released key.
      const records = entry.acknowledgement.records.map((one) => ({
        offset: one.offset,
        verdict: one.acknowledgeType,
      }));
      return { ...named, member, group: group.name, partition: partition.text, records, ...(isInvoke ? {} : { why }) };
    }
    case "final-log": {
      const { partition, epoch, start, end } = entry.log;
      return { ...named, partition: partition.text, epoch, start, end };
    }
    default: {
      const [about = {}] = Object.values(entry).filter((value) => typeof value === "object");
      return { ...named, ...texts(about) };
    }
  }
}

/** Replaces partitions with their names, and bigints with numbers. */
function texts(shown: object): object {
  const textOf = (value: unknown): unknown => {
    if (typeof value === "bigint") return Number(value);
    return typeof value === "object" && value !== null && "text" in value ? value.text : value;
  };
  return Object.fromEntries(
    Object.entries(shown).map(([name, value]: [string, unknown]) => [
      name,
      name === "partitions" && Array.isArray(value) ? value.map(textOf) : textOf(value),
    ]),
  );
}
