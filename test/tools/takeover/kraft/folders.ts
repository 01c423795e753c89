/** In-memory metadata directories: some written by real Kafka clusters (record-fixture.mjs), and some synthetic. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { buildBatch } from "../../../../src/protocol/records/build-batch.js";
import { CONTROL_TYPES, type ControlType } from "../../../../src/protocol/records/control-records.js";
import type { Message } from "../../../../src/protocol/wire/message.js";
import { readKraft } from "../../../../src/tools/takeover/kraft/read-kraft.js";
import { METADATA_DIRECTORY } from "../../../../src/tools/takeover/logs/kafka-directory.js";
import { DiskView, MemoryDisk } from "../../../broker/log/memory-disk.js";

/** File contents, keyed by path relative to Kafka's log directory. */
export type Files = Readonly<Record<string, Uint8Array>>;

export interface Fixture {
  readonly name: string;
  readonly files: Files;
  /** The records of the newest snapshot, as printed by Kafka's dump tool. */
  readonly dump: readonly { readonly type: string; readonly data: Readonly<Record<string, unknown>> }[];
  /** What Kafka's Java client read. */
  readonly read: readonly (readonly [section: string, name: string, value: string])[];
}

const FOLDER = join(__dirname, "../../../fixtures/kraft");

export function fixture(name: string): Fixture {
  const text = gunzipSync(readFileSync(join(FOLDER, `${name}.json.gz`))).toString("utf8");
  const stored = JSON.parse(text) as Omit<Fixture, "files"> & { readonly files: Record<string, string> };
  const files = Object.entries(stored.files).map(([path, bytes]) => [path, Buffer.from(bytes, "latin1")] as const);
  return { ...stored, name, files: Object.fromEntries(files) };
}

export const fixtures = (): readonly Fixture[] =>
  readdirSync(FOLDER).map((file) => fixture(file.replace(".json.gz", "")));

export function diskOf(files: Files): DiskView {
  const disk = new MemoryDisk();
  disk.put("/kafka/meta.properties", Buffer.from("version=1\ncluster.id=made-up\nnode.id=1\n"));
  for (const [path, bytes] of Object.entries(files)) disk.put(`/kafka/${path}`, bytes);
  return new DiskView(disk, () => 0);
}

export const read = (files: Files, listener: string | null = null) =>
  readKraft({ disk: diskOf(files) }, "/kafka", listener);

export const without = (files: Files, pattern: RegExp): Files =>
  Object.fromEntries(Object.entries(files).filter(([path]) => !pattern.test(path)));

const digits = (n: number, count: number) => String(n).padStart(count, "0");
export const segment = (base: number, suffix = "log") => `${METADATA_DIRECTORY}/${digits(base, 20)}.${suffix}`;
export const checkpoint = (end: number, epoch: number) =>
  `${METADATA_DIRECTORY}/${digits(end, 20)}-${digits(epoch, 10)}.checkpoint`;

export const record = <T, In>(type: number, message: Message<T, In>, fields: NoInfer<In>): Uint8Array =>
  Buffer.concat([Buffer.of(1, type, message.versions[1]), message.toBytes(fields, message.versions[1])]);

/** A batch of these values, or of one control record. A leader change begins the next epoch. */
export type Batch = readonly Uint8Array[] | { readonly control: ControlType; readonly value?: Uint8Array };

export function batches(all: readonly Batch[], { base = 0, epoch = 1 } = {}): Buffer {
  let [baseOffset, leaderEpoch] = [base, epoch];
  const built = all.map((batch) => {
    const isControl = "control" in batch;
    if (isControl && batch.control === "leader-change") leaderEpoch++;
    const key = isControl ? Buffer.of(0, 0, 0, CONTROL_TYPES.indexOf(batch.control)) : null;
    const values = isControl ? [batch.value ?? Buffer.of(0, 0, 0)] : batch;
    const records = values.map((value) => ({ key, value, timestamp: 0 }));
    baseOffset += values.length;
    return buildBatch(records, { baseOffset: baseOffset - values.length, leaderEpoch, control: isControl });
  });
  return Buffer.concat(built);
}

export const snapshot = (...all: readonly Batch[]): Buffer =>
  batches([{ control: "snapshot-header" }, ...all, { control: "snapshot-footer" }]);
