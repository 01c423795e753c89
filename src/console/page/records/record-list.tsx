/** A list of records, with one expandable row per record. */
import { useEffect, useState } from "preact/hooks";
import type { ShownRecord } from "../../../protocol/reports/record-view-types.js";
import { ProduceAgain } from "../changes/produce-record.js";
import { messageOf } from "../kit/api.js";
import { dateTime, plural } from "../kit/format.js";
import { Facts, Notice } from "../kit/components.js";
import { topicHref } from "../kit/route.js";
import { useSession } from "../kit/session.js";
import { bytesOf } from "./byte-format-detection.js";
import { Brief, Content, Headers } from "./key-value-viewer.js";
import { save, wholeOf } from "./download.js";
import { DRAWN } from "./display-formats.js";
import type { Row } from "./use-live-tail.js";

export const timeOf = ({ timestamp }: ShownRecord) => (timestamp === -1 ? "no time" : dateTime(timestamp));

export function RecordList({ topic, rows, onOpen }: { topic: string; rows: readonly Row[]; onOpen: () => void }) {
  return (
    <div class="records">
      <div class="record-line record-titles" aria-hidden="true">
        <span>Time</span>
        <span class="number">Partition</span>
        <span class="number">Offset</span>
        <span>Key</span>
        <span>Value</span>
      </div>
      <ol aria-label="Records">
        {rows.map((row, i) =>
          typeof row === "number" ? (
            <li key={i} class="record-gap">
              Skipped {plural(row, "offset")} here: more arrived than the page can show.
            </li>
          ) : (
            <Record key={`${row.partition}-${row.offset}`} topic={topic} record={row} onOpen={onOpen} />
          ),
        )}
      </ol>
    </div>
  );
}

function Record({ topic, record, onOpen }: { topic: string; record: ShownRecord; onOpen: () => void }) {
  const [isOpen, setOpen] = useState(false);
  const { partition, offset, key, value, headerCount } = record;
  const toggled = (opens: boolean) => {
    setOpen(opens);
    if (opens) onOpen();
  };
  return (
    <li>
      <details onToggle={(event) => toggled(event.currentTarget.open)}>
        <summary class="record-line">
          <span class="record-time">{timeOf(record)}</span>
          <span class="number">
            <span class="record-label">partition </span>
            {partition}
          </span>
          <span class="number">
            <span class="record-label">offset </span>
            {offset}
          </span>
          <span class="mono record-key">
            <span class="unseen">key </span>
            <Brief part={key} />
          </span>
          <span class="mono record-value">
            <span class="unseen">value </span>
            <Brief part={value} absent={key === null ? "null" : "null (tombstone)"} hasLines />
          </span>
          {headerCount > 0 && <small class="muted wide">{plural(headerCount, "header")}</small>}
        </summary>
        {isOpen && <Details topic={topic} listed={record} />}
      </details>
    </li>
  );
}

function Details({ topic, listed }: { topic: string; listed: ShownRecord }) {
  const [record, setRecord] = useState(listed);
  const { allowsChanges } = useSession();
  const [error, setError] = useState<string | null>(null);
  const { partition, offset, key, value, headers, headerCount } = record;
  const withWhole = (use: (whole: ShownRecord) => void) => {
    setError(null);
    wholeOf(topic, record).then(use, (failure: unknown) => setError(messageOf(failure)));
  };
  const isSmall = (key?.bytes ?? 0) + (value?.bytes ?? 0) <= DRAWN.json;
  useEffect(() => (isSmall ? withWhole(setRecord) : undefined), []);
  const savePart = (name: "key" | "value") =>
    withWhole(({ [name]: part }) => part !== null && save(`${topic}-${partition}-${offset}.${name}`, [bytesOf(part)]));
  const link = topicHref(topic, "records", { partition, from: offset, uncommitted: record.isTransactional && 1 });
  return (
    <div class="record-details stack">
      <Facts
        of={[
          ["Place", <a href={link}>{`partition ${partition}, offset ${offset}`}</a>],
          [record.isAppendTime ? "Timestamp, by the broker" : "Timestamp, by the producer", record.timestamp],
          ["Compression", record.codec],
          ...(record.isTransactional ? [["Written", "in a transaction"] as const] : []),
        ]}
      />
      {error !== null && <Notice tone="bad">{error}</Notice>}
      <Content title="Key" part={key} absent="null" subject={`${topic}-key`} onSave={() => savePart("key")} />
      <Content
        title="Value"
        part={value}
        absent={key === null ? "null" : "null: a tombstone, which deletes its key from a compacted topic"}
        subject={`${topic}-value`}
        onSave={() => savePart("value")}
      />
      {headerCount > 0 && <Headers headers={headers} headerCount={headerCount} />}
      {allowsChanges && (
        <div class="row">
          <ProduceAgain topic={topic} record={record} />
        </div>
      )}
      {record === listed && record.isCut && !isSmall && (
        <div class="row">
          <button type="button" onClick={() => withWhole(setRecord)}>
            Show more
          </button>
          <span class="muted">This record is too large to show in full. Use Save or Download to get all of it.</span>
        </div>
      )}
    </div>
  );
}
