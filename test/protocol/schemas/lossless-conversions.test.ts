/** Each spelling of a value is stored as the value that was meant, or rejected. avsc and protobufjs read the bytes. */
import avsc from "avsc";
import protobufjs from "protobufjs";
import { expect, test } from "vitest";
import { AVRO } from "../../../src/protocol/schemas/avro/schema-format-adapter.js";
import { type RecordCodec, SchemaError } from "../../../src/protocol/schemas/schema-format-interface.js";
import { PROTOBUF } from "../../../src/protocol/schemas/protobuf/schema-format-adapter.js";
import { type Draw, drawsFrom } from "../../draws.js";
import { field, fixed, parse as parseAvro, record } from "./avro/schemas.js";
import { parse as parseProtobuf, proto3 } from "./protobuf/schemas.js";

const SEEDS = Number(process.env["VALUE_SEEDS"] ?? 10);

/** A value as the independent decoder gives it, and its spellings as JSON. */
interface Sample {
  readonly meant: unknown;
  readonly accepted: readonly string[];
  /** These may be rejected. */
  readonly others: readonly string[];
  /** These have no exact value in the type. */
  readonly rejected: readonly string[];
}

const q = (value: unknown) => JSON.stringify(value);
const signed = (bytes: Buffer) => BigInt.asIntN(8 * bytes.length, BigInt(`0x${bytes.toString("hex")}`));
const instant = (draw: Draw) => (1_000_000_000 + draw(1_100_000_000)) * 1_000;

/** `meant` is in hundredths. */
function amount(draw: Draw): Sample {
  const [sign, whole, cents] = [draw(2) ? "-" : "", draw(10 ** draw(9)), draw(3) ? draw(100) : 0];
  const text = `${sign}${whole}.${String(cents).padStart(2, "0")}`;
  const meant = BigInt(text.replace(".", ""));
  const numbers = [text, `${text}0`, `${meant}e-2`, String(Number(text))];
  const texts = [text.replace(".", ","), `$${text}`, `£${text}`, ` ${text}`, `${text}\n`, `${text} EUR`];
  return {
    meant,
    accepted: [...numbers, ...numbers.map(q)],
    others: [...texts, Number(text).toLocaleString("en-US"), { value: String(meant), scale: 2 }].map(q),
    rejected: [`${text}1`, q(`${text}1`), '""', '"NaN"', '"N/A"', '"A+c="', "true"],
  };
}

function timestamp(draw: Draw, digits: number, zone: "Z" | ""): Sample {
  const ms = instant(draw);
  const at = (offsetMinutes: number) => new Date(ms + offsetMinutes * 60_000).toISOString().slice(0, 19);
  const fraction = String(draw(10 ** digits)).padStart(digits, "0");
  const [text, meant] = [`${at(0)}.${fraction}`, BigInt(`${ms / 1_000}${fraction}`)];
  const offsets = zone === "Z" ? [`${at(330)}.${fraction}+05:30`, `${at(-480)}.${fraction}-08:00`] : [];
  const otherUnits = [0, 3, 6, 9].filter((unit) => unit !== digits).map((unit) => `${ms / 1_000}${"0".repeat(unit)}`);
  const wrong = [`${text}1${zone}`, text + (zone === "Z" ? "" : "Z"), text.slice(0, 10), `2023-02-29T00:00:00${zone}`];
  return {
    meant,
    accepted: [text + zone, ...offsets].map(q),
    others: [`${meant}`, q(`${meant}`), q(text.replace("T", " ") + zone), q((text + zone).toLowerCase())],
    rejected: [...wrong.map(q), ...otherUnits, `${ms / 1_000}.5`, q({ seconds: ms })],
  };
}

function time(draw: Draw, digits: number): Sample {
  const [seconds, fraction] = [draw(86_400), String(draw(10 ** digits)).padStart(digits, "0")];
  const text = `${new Date(seconds * 1_000).toISOString().slice(11, 19)}.${fraction}`;
  const meant = BigInt(`${seconds}${fraction}`);
  const rejected = [`${text}1`, `${text}+02:00`, "25:00:00", -1, 86_401 * 10 ** digits].map(q);
  return { meant, accepted: [q(text), `${meant}`], others: [q(text.replace(".", ","))], rejected };
}

function date(draw: Draw): Sample {
  const meant = Math.floor(instant(draw) / 86_400_000);
  const text = new Date(meant * 86_400_000).toISOString().slice(0, 10);
  const others = [text.replaceAll("-", ""), q(text.replaceAll("-", "/")), q(meant * 86_400), q(meant * 86_400_000)];
  return { meant, accepted: [q(text), q(meant)], others, rejected: [q(`${text}T12:00:00Z`), '"01/02/2024"'] };
}

function uuid(draw: Draw): Sample {
  const meant = Array.from({ length: 32 }, () => draw(16).toString(16)).join("");
  const text = meant.replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
  const others = [meant, `{${text}}`, `urn:uuid:${text}`].map(q);
  return { meant, accepted: [q(text), q(text.toUpperCase())], others, rejected: [q(meant.slice(16)), '""'] };
}

function duration(draw: Draw): Sample {
  const [years, months, days, hours, minutes] = [draw(10), draw(10), draw(10), draw(10), draw(10)];
  const meant = [12 * years + months, days, (60 * hours + minutes) * 60_000];
  const rejected = ["PT0.0000001S", "P4294967296D", "-P1D", "P", "00:00:01.000", 5].map(q);
  return { meant, accepted: [q(`P${years}Y${months}M${days}DT${hours}H${minutes}M`)], others: [q(meant)], rejected };
}

/** Integers near 2^bits, beyond which a float or a double has no odd ones. */
function integer(draw: Draw, bits: bigint): Sample {
  const [meant, odd] = [2n ** bits - BigInt(draw(1_000)), 2n ** bits + BigInt(2 * draw(1_000) + 1)];
  return { meant, accepted: [`${meant}`, `${meant}.0`], others: [q(`${meant}`)], rejected: [`${odd}`, "1e-400"] };
}

function check(codec: RecordCodec, sampleOf: (draw: Draw) => Sample, read: (bytes: Buffer) => unknown): void {
  const stored = (json: string) => {
    try {
      return Buffer.from(codec.encode(`{"a":${json}}`));
    } catch (error) {
      if (error instanceof SchemaError) return null;
      throw error;
    }
  };
  for (let seed = 0; seed < SEEDS; seed++) {
    const { meant, accepted, others, rejected } = sampleOf(drawsFrom(seed));
    for (const json of [...accepted, ...others.filter((other) => stored(other) !== null)]) {
      const bytes = stored(json) ?? expect.fail(`${json} is rejected`);
      const again = Buffer.from(codec.encode(codec.decode(bytes, { warn: expect.fail, onIncomplete: expect.fail })));
      expect([read(bytes), read(again)], json).toEqual([meant, meant]);
    }
    expect([...rejected, `${accepted[0]},"a":${accepted[0]}`].filter((json) => stored(json) !== null)).toEqual([]);
  }
}

const LONG = avsc.types.LongType.__with({
  fromBuffer: (bytes: Buffer) => bytes.readBigInt64LE(),
  toBuffer: expect.fail,
  fromJSON: BigInt,
  toJSON: Number,
  isValid: () => true,
  compare: expect.fail,
});
const avscType = (schema: unknown) =>
  avsc.Type.forSchema(schema as avsc.Schema, {
    wrapUnions: true,
    typeHook: (inner) => ((inner as { type?: unknown }).type === "long" ? LONG : undefined),
  });
const BIG_DECIMAL = avscType(record("D", [field("value", "bytes"), field("scale", "int")]));
const hundredths = ({ value, scale }: { value: Buffer; scale: number }) =>
  (signed(value) * 100n) / 10n ** BigInt(scale);
const withAnyScale = (draw: Draw, sample = amount(draw)) => ({ ...sample, rejected: sample.rejected.slice(2) });
const logical = (type: string, logicalType: string) => ({ type, logicalType });
const DECIMAL = { logicalType: "decimal", precision: 11, scale: 2 };

type AvroRow = [type: unknown, sample: (draw: Draw) => Sample, convert: (value: never) => unknown];

test.each<AvroRow>([
  [{ type: "bytes", ...DECIMAL }, amount, signed],
  [fixed("F", 5, DECIMAL), amount, signed],
  [logical("bytes", "big-decimal"), withAnyScale, (bytes) => hundredths(BIG_DECIMAL.fromBuffer(bytes) as never)],
  [logical("int", "date"), date, Number],
  [logical("int", "time-millis"), (draw) => time(draw, 3), BigInt],
  [logical("long", "time-micros"), (draw) => time(draw, 6), BigInt],
  ...Object.entries({ millis: 3, micros: 6, nanos: 9 }).flatMap(([unit, digits]): AvroRow[] => [
    [logical("long", `timestamp-${unit}`), (draw) => timestamp(draw, digits, "Z"), BigInt],
    [logical("long", `local-timestamp-${unit}`), (draw) => timestamp(draw, digits, ""), BigInt],
  ]),
  [logical("string", "uuid"), uuid, (text: string) => text.replaceAll("-", "").toLowerCase()],
  [fixed("F", 16, { logicalType: "uuid" }), uuid, (bytes: Buffer) => bytes.toString("hex")],
  [
    fixed("F", 12, { logicalType: "duration" }),
    duration,
    (bytes: Buffer) => [0, 4, 8].map((at) => bytes.readUInt32LE(at)),
  ],
  ["float", (draw) => integer(draw, 24n), BigInt],
  ["double", (draw) => integer(draw, 53n), BigInt],
])("Avro %j keeps its value, alone and in unions", (type, sample, convert) => {
  for (const outer of [type, ["null", type], [{ type: "array", items: "string" }, type, "null"]]) {
    const schema = record("R", [field("a", outer)]);
    const theirs = avscType(schema);
    check(AVRO.codec(parseAvro(schema)), sample, (bytes) => {
      const { a } = theirs.fromBuffer(bytes) as { a: object };
      return convert((outer === type ? a : Object.values(a)[0]) as never);
    });
  }
});

const IMPORTS = [
  ...["timestamp", "duration", "wrappers", "struct"].map((name) => `google/protobuf/${name}`),
  ...["money", "date", "datetime", "timeofday", "decimal"].map((name) => `google/type/${name}`),
  ...["confluent/type/decimal", "confluent/meta"],
].map((name) => `import "${name}.proto";`);
const DECIMAL_FIELDS = "bytes value = 1; uint32 precision = 2; int32 scale = 3;";
const SCALE = '[(confluent.field_meta) = { params: [{ key: "scale", value: "2" }] }]';
const TIME_FIELDS = "int64 seconds = 1; int32 nanos = 2;";
const DATE_FIELDS = "int32 year = 1; int32 month = 2; int32 day = 3;";
const nanosOf = ({ seconds, nanos }: { seconds: string; nanos: number }) => BigInt(seconds) * 10n ** 9n + BigInt(nanos);
const valueOf = ({ value }: { value: number | string }) => BigInt(value);
const same = (value: unknown) => value;

/**
 * A sample of a type that is written as an object of fields.
 * @param flaws field overrides, each of which makes the value invalid
 */
function fields(meant: object, others: readonly unknown[], flaws: readonly object[]): Sample {
  return {
    meant,
    accepted: [q(meant)],
    others: others.map(q),
    rejected: flaws.map((flaw) => q({ ...meant, ...flaw })),
  };
}

function calendarDate(draw: Draw): Sample {
  const [year, month, day] = [1 + draw(9999), 1 + draw(12), 1 + draw(28)];
  return fields({ year, month, day }, [`${year}-${month}-${day}`], [{ month: 13 }, { month: 2, day: 29, year: 1900 }]);
}

function seconds(draw: Draw): Sample {
  const text = `${draw(2) ? "-" : ""}${draw(10 ** draw(9))}.${String(draw(1e9)).padStart(9, "0")}`;
  const rejected = [text, ...[text, `${text}1s`, "315576000001s", { seconds: -1, nanos: 5 }].map(q)];
  return { meant: BigInt(text.replace(".", "")), accepted: [q(`${text}s`)], others: [q(`PT${text}S`)], rejected };
}

function long(draw: Draw): Sample {
  const meant = 2n ** 63n - 1n - BigInt(draw(1e9));
  return {
    meant,
    accepted: [`${meant}`, `"${meant}"`],
    others: [`{"value":${meant}}`],
    rejected: [`${meant}0`, "1.5"],
  };
}

test.each<[field: string, fields: string, sample: (draw: Draw) => Sample, convert: (value: never) => unknown]>([
  ["confluent.type.Decimal a = 1", DECIMAL_FIELDS, withAnyScale, hundredths],
  [`confluent.type.Decimal a = 1 ${SCALE}`, DECIMAL_FIELDS, amount, ({ value }: { value: Buffer }) => signed(value)],
  ["google.protobuf.Timestamp a = 1", TIME_FIELDS, (draw) => timestamp(draw, 9, "Z"), nanosOf],
  ["google.protobuf.Duration a = 1", TIME_FIELDS, seconds, nanosOf],
  ["google.protobuf.Int64Value a = 1", "int64 value = 1;", long, valueOf],
  ["google.protobuf.FloatValue a = 1", "float value = 1;", (draw) => integer(draw, 24n), valueOf],
  ["google.protobuf.DoubleValue a = 1", "double value = 1;", (draw) => integer(draw, 53n), valueOf],
  ["google.protobuf.Value a = 1", "double value = 2;", (draw) => ({ ...integer(draw, 53n), others: [] }), valueOf],
  ["google.type.Date a = 1", DATE_FIELDS, calendarDate, same],
  ["google.type.DateTime a = 1", DATE_FIELDS, calendarDate, same],
  [
    "google.type.TimeOfDay a = 1",
    "int32 hours = 1;",
    (draw, hours = draw(24)) => fields({ hours }, [`${hours}:00`], [{ hours: 25 }, { minutes: 60 }, { seconds: 1.5 }]),
    same,
  ],
  [
    "google.type.Money a = 1",
    "int64 units = 2; int32 nanos = 3;",
    (draw, units = `-${1 + draw(1e9)}`) =>
      fields(
        { units, nanos: -75e7 },
        [`${units}.75`, { units: `${units}.75` }, { units, nanos: 75e7 }],
        [{ nanos: -1e9 }],
      ),
    same,
  ],
  [
    "google.type.Decimal a = 1",
    "string value = 1;",
    (draw, value = `${draw(1e9)}.25`) =>
      fields({ value }, [value, { value: value.replace(".", ",") }], [{ value: "x" }]),
    same,
  ],
])("Protobuf %s keeps its value, alone and in a oneof", (declared, inner, sample, convert) => {
  const theirs = protobufjs.parse(proto3(`message M { T a = 1; } message T { ${inner} }`)).root.lookupType("M");
  for (const body of [`${declared};`, `oneof o { ${declared}; string b = 2; }`])
    check(PROTOBUF.codec(parseProtobuf(proto3(`${IMPORTS.join("")} message M { ${body} }`))), sample, (bytes) =>
      convert(theirs.toObject(theirs.decode(bytes.subarray(1)), { longs: String, defaults: true })["a"] as never),
    );
});
