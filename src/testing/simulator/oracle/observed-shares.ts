/** The deliveries and acknowledgements of each record, as share group members have observed them. */
import { getOrInsert } from "../map-helpers.js";
import { type Entry, type FinalLog, MARKER } from "./client-operation-history.js";
import type { Partition } from "./client-operation-types.js";
import { type Acknowledgement, bySharePartition, type SharePartition, type AcknowledgeType } from "./share-history.js";

export interface SharedRecord {
  /** The deliveries, in the order in which their responses arrived. */
  readonly deliveries: {
    readonly member: string;
    readonly count: number;
    readonly value: number | null;
    readonly atMs: number;
  }[];
  readonly acknowledgements: { readonly acknowledgeType: AcknowledgeType; readonly by: Acknowledgement }[];
}

export interface ObservedShare {
  /** The records by offset. */
  readonly records: Map<number, SharedRecord>;
  /** The number of requests that may have acquired records that no member received. */
  unknowns: number;
}

export class ObservedShares {
  readonly of = bySharePartition<ObservedShare>(() => ({ records: new Map(), unknowns: 0 }));
  readonly finalLogs = new Map<Partition, FinalLog>();

  record(of: SharePartition, offset: number): SharedRecord {
    return getOrInsert(this.of(of).records, offset, () => ({ deliveries: [], acknowledgements: [] }));
  }

  /** Called with each entry, after the rules. */
  note(entry: Entry): void {
    if (entry.f === "delivery") {
      const { delivery, atMs } = entry;
      for (const { offset, count, value } of delivery.records)
        this.record(delivery, offset).deliveries.push({ member: delivery.member, count, value, atMs });
    } else if (entry.f === "acknowledge" && entry.type === "invoke") {
      const by = entry.acknowledgement;
      for (const { offset, acknowledgeType } of by.records)
        this.record(by, offset).acknowledgements.push({ acknowledgeType, by });
    } else if (entry.f === "delivery-unknown") this.of(entry.of).unknowns++;
    else if (entry.f === "final-log") this.finalLogs.set(entry.log.partition, entry.log);
  }
}

/** Whether a member sent this type of acknowledgement for the record, and the request did not definitely fail. */
export function mayBe({ acknowledgements }: SharedRecord, acknowledgeType: AcknowledgeType): boolean {
  return acknowledgements.some((one) => one.acknowledgeType === acknowledgeType && one.by.outcome !== "fail");
}

/**
 * The value that the group must receive at this offset. Null for a marker, a gap, or a record that the isolation level
 * hides.
 */
export function dueAt({ group }: SharePartition, log: FinalLog, offset: number): number | null {
  const value = log.values[offset - log.start];
  if (value === undefined || value === MARKER) return null;
  return group.readCommitted && log.committed?.hidden.has(offset) === true ? null : value;
}

export function recordText({ deliveries, acknowledgements }: SharedRecord): string {
  const got = deliveries.map(({ member, count, atMs }) => `delivery ${count} to ${member} at ${Math.round(atMs)} ms`);
  const said = acknowledgements.map(({ acknowledgeType, by }) =>
    `${acknowledgeType} by ${by.member}: ${by.outcome} ${by.why}`.trimEnd(),
  );
  return [...got, ...said].join(", ") || "never delivered";
}
