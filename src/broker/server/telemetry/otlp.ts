/**
 * Reads the gauges and sums of OpenTelemetry's MetricsData, which is what clients push. Histograms and summaries are
 * skipped: no client sends any. Decoding follows the schema, so the recursion depth does not depend on the input.
 *
 * @see https://github.com/open-telemetry/opentelemetry-proto/blob/main/opentelemetry/proto/metrics/v1/metrics.proto
 */
import { Reader } from "protobufjs/minimal";

export type Attributes = readonly (readonly [name: string, value: string])[];

export interface Point {
  readonly attributes: Attributes;
  readonly value: number;
}

export interface PushedMetric {
  readonly name: string;
  /** A monotonic sum. */
  readonly isCounter: boolean;
  /** Its values are the change since the last push. */
  readonly isDelta: boolean;
  readonly points: readonly Point[];
}

export interface Pushed {
  /** Client-wide attributes, such as the group and rack. */
  readonly attributes: Attributes;
  readonly metrics: readonly PushedMetric[];
}

const VARINT = 0;
const FIXED64 = 1;
const BYTES = 2;
const tag = (field: number, wireType: number) => field * 8 + wireType;

const DELTA = 1;

/**
 * Maximum metrics, points and attributes per push. Each can be just two bytes, so the size limit does not bound the
 * decoding time.
 */
const PARTS_MAX = 100_000;

class TooManyParts extends Error {}

export function decodeMetrics(bytes: Uint8Array): Pushed | "too-large" | "corrupt" {
  try {
    return new Decoder().pushed(bytes);
  } catch (error) {
    return error instanceof TooManyParts ? "too-large" : "corrupt"; // protobufjs has no dedicated error class
  }
}

class Decoder {
  #parts = 0;

  pushed(bytes: Uint8Array): Pushed {
    const attributes = new Map<string, string>(); // the Java client repeats them for each metric
    const metrics: PushedMetric[] = [];
    for (const ofResource of this.#list(bytes, 1)) {
      for (const [name, value] of this.#attributes(lastOf(ofResource, 1), 1)) attributes.set(name, value);
      for (const scope of this.#list(ofResource, 2))
        for (const metric of this.#list(scope, 2)) metrics.push(this.#metric(metric));
    }
    return { attributes: [...attributes], metrics };
  }

  #metric(bytes: Uint8Array): PushedMetric {
    const [name, gauge, sum] = [text(lastOf(bytes, 1)), lastOf(bytes, 5), lastOf(bytes, 7)];
    let [isCounter, isDelta] = [false, false];
    readFields(sum, (found, reader) => {
      if (found === tag(2, VARINT)) isDelta = reader.uint32() === DELTA;
      else if (found === tag(3, VARINT)) isCounter = reader.bool();
    });
    const points = this.#list(sum.length > 0 ? sum : gauge, 1).map((point) => this.#point(point));
    return { name, isCounter, isDelta, points };
  }

  #point(bytes: Uint8Array): Point {
    let value = NaN;
    readFields(bytes, (found, reader) => {
      if (found === tag(4, FIXED64)) value = reader.double();
      else if (found === tag(6, FIXED64)) value = reader.fixed32() + reader.sfixed32() * 2 ** 32;
    });
    return { attributes: this.#attributes(bytes, 7), value };
  }

  #attributes(bytes: Uint8Array, field: number): Attributes {
    return this.#list(bytes, field).map((pair) => [text(lastOf(pair, 1)), attributeValue(lastOf(pair, 2))]);
  }

  /** Reads a repeated message field. */
  #list(bytes: Uint8Array, field: number): readonly Uint8Array[] {
    const items: Uint8Array[] = [];
    readFields(bytes, (found, reader) => {
      if (found !== tag(field, BYTES)) return;
      if (++this.#parts > PARTS_MAX) throw new TooManyParts();
      items.push(reader.bytes());
    });
    return items;
  }
}

/** Lists and byte arrays are read as an empty string. */
function attributeValue(bytes: Uint8Array): string {
  let value = "";
  readFields(bytes, (found, reader) => {
    if (found === tag(1, BYTES)) value = text(reader.bytes());
    else if (found === tag(2, VARINT)) value = String(reader.bool());
    else if (found === tag(3, VARINT)) value = String(reader.int64());
    else if (found === tag(4, FIXED64)) value = String(reader.double());
  });
  return value;
}

const ABSENT: Uint8Array = new Uint8Array(0);

/** Reads a singular message or string field. */
function lastOf(bytes: Uint8Array, field: number): Uint8Array {
  let last = ABSENT;
  readFields(bytes, (found, reader) => {
    if (found === tag(field, BYTES)) last = reader.bytes();
  });
  return last;
}

function text(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString();
}

/** @param read is called for each field; one that it does not read is skipped */
function readFields(bytes: Uint8Array, read: (tag: number, reader: Reader) => void): void {
  const reader = new Reader(bytes);
  while (reader.pos < reader.len) {
    const found = reader.uint32();
    const at = reader.pos;
    read(found, reader);
    if (reader.pos === at) reader.skipType(found & 7);
  }
}
