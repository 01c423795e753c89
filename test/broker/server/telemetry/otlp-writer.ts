/** Encodes OpenTelemetry MetricsData as clients do. */
import { Writer } from "protobufjs/minimal";

type Attributes = readonly (readonly [string, string | number])[];

export interface Written {
  readonly name: string;
  readonly kind?: "gauge" | "total" | "delta" | "histogram";
  /** A bigint is written as an integer. */
  readonly points: readonly (readonly [value: number | bigint, attributes?: Attributes])[];
}

const nested = (field: number, ...parts: readonly Uint8Array[]) =>
  Writer.create()
    .uint32(field * 8 + 2)
    .bytes(Buffer.concat(parts))
    .finish();
const varint = (field: number, value: number) =>
  Writer.create()
    .uint32(field * 8)
    .int64(value)
    .finish();
const text = (field: number, value: string) => nested(field, Buffer.from(value));

const attributesIn = (field: number, attributes: Attributes) =>
  attributes.map(([name, value]) =>
    nested(field, text(1, name), nested(2, typeof value === "string" ? text(1, value) : varint(3, value))),
  );

function numberOf(value: number | bigint): Uint8Array {
  const bytes = Buffer.alloc(9, typeof value === "bigint" ? 6 * 8 + 1 : 4 * 8 + 1);
  if (typeof value === "bigint") bytes.writeBigInt64LE(value, 1);
  else bytes.writeDoubleLE(value, 1);
  return bytes;
}

function metricOf({ name, kind = "gauge", points }: Written): Uint8Array {
  const all = Buffer.concat(points.map(([value, of = []]) => nested(1, numberOf(value), ...attributesIn(7, of))));
  const data =
    kind === "gauge" || kind === "histogram"
      ? nested(kind === "gauge" ? 5 : 9, all)
      : nested(7, all, varint(2, kind === "delta" ? 1 : 2), varint(3, 1));
  return nested(2, text(1, name), text(2, "a description"), data);
}

export function otlp(metrics: readonly Written[], resource: Attributes = []): Uint8Array {
  return nested(1, nested(1, ...attributesIn(1, resource)), nested(2, Buffer.concat(metrics.map(metricOf))));
}
