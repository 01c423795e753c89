/** A list of records, with one expandable row per record. */
import { useEffect, useState } from "preact/hooks";
import type { ShownRecord } from "../../../protocol/reports/record-view-types.js";
import { ProduceAgain } from "../changes/produce-record.js";
import { messageOf } from "../kit/api.js";
import { dateTime, plural } from "../kit/format.js";
import { Facts, Notice } from "../kit/components.js";
import { topicHref } from "../kit/route.js";
import { useSession } from "../kit/session.js";
import { Text } from "../kit/escaped-text.js";
import { titleOf } from "./columns.js";
import { bytesOf, textOf } from "./byte-format-detection.js";
import { Brief, Content, Headers } from "./key-value-viewer.js";
import { save, wholeOf } from "./download.js";
import { DRAWN } from "./display-formats.js";
import type { Row } from "./use-live-tail.js";

export const timeOf = ({ timestamp }: ShownRecord) => (timestamp === -1 ? "no time" : dateTime(timestamp));

interface ListProps {
  topic: string;
  columns: readonly string[];
  onOpen: () => void;
}

/** In characters. Columns up to `whole` get their full width, and longer ones share the rest in proportion. */
const WIDTH = { whole: 16, key: 20, max: 40, offset: 6 };
/** The width of a character in the monospace font, rounded up. */
const CHARACTER_REM = 0.5;

function lengthOf(path: string, { key, fields }: ShownRecord): number {
  if (path === "value") return WIDTH.max;
  if (path !== "key") return fields?.texts[path]?.length ?? "null".length;
  if (key === null) return "null".length;
  return textOf(key) === null || key.schema !== undefined ? WIDTH.key : Math.min(WIDTH.key, key.bytes);
}

function gridOf(columns: readonly string[], records: readonly ShownRecord[]) {
  const lengths = columns.map((path) => Math.max(titleOf(path).length, ...records.map((one) => lengthOf(path, one))));
  const isAllShort = lengths.every((length) => length <= WIDTH.whole);
  // The grid fills fixed tracks before flexible ones, and shrinks them evenly if the window is too narrow.
  const tracks = lengths.map((length) =>
    length > WIDTH.whole || isAllShort
      ? `minmax(${isAllShort ? 0 : "3rem"}, ${Math.min(WIDTH.max, length)}fr)`
      : `minmax(0, ${length * CHARACTER_REM}rem)`,
  );
  const digits = Math.max(WIDTH.offset, ...records.map(({ offset }) => String(offset).length));
  const headers = records.some(({ headerCount }) => headerCount > 0) ? ["4.5rem"] : [];
  return { "--columns": [...tracks, ...headers].join(" "), "--offset": `${digits * 0.6}rem` };
}

export function RecordList({ topic, rows, columns, onOpen }: ListProps & { rows: readonly Row[] }) {
  const records = rows.filter((row) => typeof row !== "number");
  return (
    <div class="records" style={gridOf(columns, records)}>
      <div class="record-line record-titles" aria-hidden="true">
        <span>Time</span>
        <span class="number">Partition</span>
        <span class="number">Offset</span>
        {columns.map((path) => (
          <span key={path} title={path}>
            <Text text={titleOf(path)} />
          </span>
        ))}
      </div>
      <ol aria-label="Records">
        {rows.map((row, i) =>
          typeof row === "number" ? (
            <li key={i} class="record-gap">
              Skipped {plural(row, "offset")} here: more arrived than the page can show.
            </li>
          ) : (
            <Record
              key={`${row.partition}-${row.offset}`}
              topic={topic}
              record={row}
              columns={columns}
              onOpen={onOpen}
            />
          ),
        )}
      </ol>
    </div>
  );
}

function Cell({ path, record: { key, value, fields } }: { path: string; record: ShownRecord }) {
  const absent = key === null ? "null" : "null (tombstone)";
  if (path === "key" || path === "value")
    return (
      <span class={`mono record-${path}`}>
        <span class="unseen">{path} </span>
        {path === "key" ? <Brief part={key} /> : <Brief part={value} absent={absent} hasLines />}
      </span>
    );
  const text = fields?.texts[path];
  const missing = value === null && path.startsWith("value") ? "null" : fields?.isCut ? "record too large" : "–";
  return (
    <span class="mono record-field" title={text}>
      <span class="record-label muted">
        <Text text={titleOf(path)} />{" "}
      </span>
      {text === undefined ? <span class="muted">{missing}</span> : <Text text={text} />}
    </span>
  );
}

function Record({ topic, record, columns, onOpen }: ListProps & { record: ShownRecord }) {
  const [isOpen, setOpen] = useState(false);
  const { partition, offset, headerCount } = record;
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
          {columns.map((path) => (
            <Cell key={path} path={path} record={record} />
          ))}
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
          ["Position", <a href={link}>{`partition ${partition}, offset ${offset}`}</a>],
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
