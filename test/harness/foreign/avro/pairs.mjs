/** Random pairs of Avro schemas: one, and the same after a few changes. Some are invalid on purpose. */
import { randomOf } from "../share/compare/random.mjs";

const PRIMITIVES = ["null", "boolean", "int", "long", "float", "double", "bytes", "string"];
const NAMESPACES = ["shop", "shop", "shop.v2", "Größe"];
const FIELDS = ["a", "b", "c", "d", "e", "_f", "né"];
const SYMBOLS = ["A", "B", "C", "D", "E"];
const TEXTS = ["", "plain", 'a "quote" and a \\', "line\nbreak\t\u001f\u000b\u007f", "\\u001f", "é/€😀\u2028"];
/** Between the marks is a number as it is to be written. */
const NUMBERS = "0 -0 -0.0 1.50 1e2 1E-3 0.0001 12345678.9 1e7 9999999.0 2.5e+300 5e-324 -9007199254740993"
  .split(" ")
  .map((number) => `<<${number}>>`);
const LOGICAL_TYPES = {
  int: ["date", "time-millis"],
  long: ["time-micros", "timestamp-millis", "timestamp-micros", "timestamp-nanos", "local-timestamp-millis"],
  string: ["uuid", "unknown"],
  bytes: ["decimal"],
};

export function pairOf(seed) {
  const random = randomOf(seed);
  const draw = new SchemaDraw(random);
  const imports = Array.from({ length: random.chance(0.2) ? random.between(1, 2) : 0 }, () => draw.named("", 2));
  const first = random.chance(0.8) ? draw.record("", 3) : draw.type("", 3);
  const holder = { type: structuredClone(first) };
  for (let changes = random.between(0, 4); changes > 0; changes--) change(holder, draw, random);
  const write = (schema) => textOf(schema, random);
  const [reader, writer] = random.chance(0.5) ? [first, holder.type] : [holder.type, first];
  return { imports: imports.map(write), reader: write(reader), writer: write(writer) };
}

function textOf(schema, random) {
  const shuffled = (_, value) =>
    isObject(value) && random.chance(0.3) ? Object.fromEntries(Object.entries(value).reverse()) : value;
  const text = JSON.stringify(schema, shuffled, random.pick([0, 2])).replace(/"<<(.*?)>>"/g, "$1");
  return random.chance(0.05) ? `/* a comment */ ${text}` : text;
}

const isObject = (value) => typeof value === "object" && value !== null && !Array.isArray(value);

class SchemaDraw {
  /** The full names that may be used, each with its definition once that is complete. */
  known = new Map();
  #count = 0;

  constructor(random) {
    this.random = random;
  }

  type(namespace, depth) {
    const nested = depth > 0 ? { record: 3, array: 2, map: 1, union: 4 } : {};
    const kind = this.random.weighted({ primitive: 7, enum: 2, fixed: 1, reference: 2, ...nested });
    return this[kind](namespace, depth - 1);
  }

  named(namespace, depth) {
    return this[this.random.pick(["record", "record", "enum", "fixed"])](namespace, depth);
  }

  primitive() {
    const { chance, pick, between } = this.random;
    const type = pick(PRIMITIVES);
    if (chance(0.6)) return type;
    const logicalType = type in LOGICAL_TYPES && chance(0.7) ? pick(LOGICAL_TYPES[type]) : undefined;
    const decimal = logicalType === "decimal" ? { scale: between(0, 4), precision: between(1, 12) } : {};
    return { type, ...this.#extras(), ...decimal, logicalType };
  }

  array(namespace, depth) {
    return { type: "array", items: this.type(namespace, depth), ...this.#extras() };
  }

  map(namespace, depth) {
    return { type: "map", values: this.type(namespace, depth), ...this.#extras() };
  }

  union(namespace, depth) {
    const branches = this.random.chance(0.6) ? ["null"] : [];
    for (let count = this.random.between(1, 3); count > 0; count--) {
      const branch = this.type(namespace, depth);
      const kind = (type) => type.name ?? type.type ?? type;
      if (Array.isArray(branch)) branches.push(...branch.filter((inner) => inner !== "null"));
      else if (branch.fields !== undefined || !branches.some((other) => kind(other) === kind(branch)))
        branches.push(branch);
    }
    return branches;
  }

  reference(namespace) {
    // Java does not find a name without a namespace from inside one while its record is still open.
    const usable = [...this.known].filter(([name, type]) => type !== null || name.includes(".") || namespace === "");
    if (usable.length === 0) return this.primitive();
    const [name, type] = this.random.pick(usable);
    if (type !== null && type.fields === undefined && this.random.chance(0.1))
      return { ...structuredClone(type), name, namespace: "", doc: "defined again" };
    const short = name.slice(name.lastIndexOf(".") + 1);
    return name === `${namespace}.${short}` && short !== "map" && this.random.chance(0.6) ? short : name;
  }

  enum(outer) {
    const symbols = SYMBOLS.filter((_, index) => index === 0 || this.random.chance(0.6));
    const fallback = this.random.chance(0.3) ? this.random.pick(symbols) : undefined;
    return this.#define(outer, () => ({ type: "enum", symbols, default: fallback }));
  }

  fixed(outer) {
    const logical = this.random.pick([
      {},
      {},
      { logicalType: "uuid" },
      { logicalType: "decimal", precision: 6, scale: 2 },
    ]);
    return this.#define(outer, () => ({ type: "fixed", size: this.random.pick([0, 1, 4, 16]), ...logical }));
  }

  record(outer, depth) {
    return this.#define(outer, (namespace) => ({
      type: this.random.chance(0.05) ? "error" : "record",
      fields: FIELDS.filter(() => this.random.chance(0.4)).map((name) => this.field(name, namespace, depth)),
    }));
  }

  field(name, namespace, depth) {
    const { chance, pick } = this.random;
    const type = this.type(namespace, depth);
    return {
      name,
      type,
      default: chance(0.4) ? this.defaultOf(type) : undefined,
      order: chance(0.1) ? pick(["ascending", "descending", "IGNORE"]) : undefined,
      aliases: chance(0.06) ? [pick(["z", "y", "z", "y", "a"]), "y"] : undefined,
      ...this.#extras(),
    };
  }

  /** Undefined for a name. */
  defaultOf(type) {
    const { pick, between } = this.random;
    if (Array.isArray(type)) return type.length === 0 ? undefined : this.defaultOf(pick(type));
    if (type.fields !== undefined) {
      const entries = type.fields.map((field) => [field.name, this.defaultOf(field.type)]);
      return entries.some(([, value]) => value === undefined) ? undefined : Object.fromEntries(entries);
    }
    const number = pick([pick(NUMBERS), `<<${between(-99_999, 99_999)}e${between(-12, 6)}>>`]);
    const values = {
      null: () => null,
      boolean: () => true,
      int: () => pick([0, -5, 2 ** 31 - 1]),
      long: () => pick([7, "<<9223372036854775807>>"]),
      float: () => number,
      double: () => number,
      bytes: () => "\u00ff\u0000",
      string: () => pick(TEXTS),
      fixed: () => "x".repeat(Math.max(0, type.size)),
      enum: () => type.symbols[0],
      array: () => [this.defaultOf(type.items)].filter((item) => item !== undefined),
      map: () => ({ key: this.defaultOf(type.values) }),
    };
    return values[type.type ?? type]?.();
  }

  #define(outer, body) {
    const { chance, pick } = this.random;
    const namespace = chance(0.6) ? outer : pick([...NAMESPACES, ""]);
    const simple = namespace !== "" && chance(0.03) ? pick(["map", "string", "Same"]) : `T${this.#count++}`;
    const full = namespace === "" ? simple : `${namespace}.${simple}`;
    const spellings = [
      { name: simple, namespace },
      namespace === outer ? { name: simple } : { name: simple, namespace },
    ];
    if (namespace !== "") spellings.push({ name: full, namespace: pick([undefined, "ignored"]) });
    const aliases = chance(0.15) ? ["Old", pick(["shop.Old", "other.Older", `T${this.#count}`])] : undefined;
    this.known.set(full, null);
    const type = { ...pick(spellings), aliases, ...this.#extras(), ...body(namespace) };
    this.known.set(full, type);
    return type;
  }

  #extras() {
    const { chance, pick } = this.random;
    const value = () =>
      pick([pick(TEXTS), pick(NUMBERS), true, null, [1, pick(NUMBERS)], { z: 1, a: { b: pick(TEXTS) } }]);
    const keys = ["connect.name", "x", "2", "1"].filter(() => chance(0.06));
    return { doc: chance(0.2) ? pick(TEXTS) : undefined, ...Object.fromEntries(keys.map((key) => [key, value()])) };
  }
}

/** Every place that holds a type, as [owner, key]. */
function slotsOf(owner, key) {
  const type = owner[key];
  if (Array.isArray(type)) return [[owner, key], ...type.flatMap((_, index) => slotsOf(type, index))];
  const inner = ["items", "values"]
    .filter((name) => isObject(type) && name in type)
    .flatMap((name) => slotsOf(type, name));
  return [[owner, key], ...inner, ...(type.fields ?? []).flatMap((field) => slotsOf(field, "type"))];
}

function change(holder, draw, random) {
  const { pick, chance, between } = random;
  const slots = slotsOf(holder, "type");
  const [owner, key] = pick(
    chance(0.7) ? slots.filter(([at, name]) => at === holder || typeof at[name] !== "string") : slots,
  );
  const type = owner[key];
  const replace = (other) => {
    owner[key] = other;
    if (chance(0.9)) delete owner.default;
  };
  const dropOne = (list) => list.splice(between(0, list.length - 1), 1);
  const changes = [() => replace(draw.primitive()), () => replace(pick(["long", "double", "string", "bytes"]))];
  if (!Array.isArray(owner) && !Array.isArray(type)) changes.push(() => replace(["null", type]));
  if (chance(0.3)) changes.push(() => spoil(owner, key, random));
  if (Array.isArray(type)) {
    changes.push(
      () => dropOne(type),
      () => type.reverse(),
      () => type.push(pick(PRIMITIVES)),
      () => replace(type.at(-1) ?? "int"),
    );
  }
  if (type.name !== undefined) {
    changes.push(() => Object.assign(type, { name: `${type.name}x`, aliases: chance(0.6) ? [type.name] : undefined }));
  }
  if (type.name !== undefined && (type.fields === undefined || owner === holder))
    changes.push(() => (type.namespace = "moved"));
  if (type.size !== undefined)
    changes.push(
      () => type.size++,
      () => (type.size += 2),
    );
  if (type.symbols !== undefined) {
    changes.push(
      () => type.symbols.push(`S${type.symbols.length}`),
      () => type.symbols.pop(),
      () => (type.default = "A"),
    );
  }
  if (type.fields !== undefined) {
    const add = () => {
      draw.known.clear();
      type.fields.push(draw.field(`new${between(0, 999)}`, "", 1));
    };
    const rename = (field = {}) =>
      Object.assign(field, { name: `${field.name}2`, aliases: chance(0.6) ? [field.name] : [] });
    const alias = (field = {}) => (field.aliases = [pick(FIELDS)]);
    const move = () => type.fields.every((field) => field.default === undefined) && type.fields.reverse();
    changes.push(
      add,
      add,
      add,
      move,
      () => dropOne(type.fields),
      () => rename(pick(type.fields)),
      () => alias(pick(type.fields)),
    );
  }
  pick(changes)();
}

/** A change that the parser may have to refuse. */
function spoil(owner, key, { pick }) {
  const target = pick([owner, owner[key]].filter(isObject));
  if (target === undefined) return;
  // Java fails on such a number in the property of an array, a map or a record.
  const tooLong = target === owner && "name" in owner ? "<<9223372036854775808>>" : 0;
  const [name, value] = pick([
    ["name", pick(["1st", "a-b", "", "a..b", "int", 5])],
    ["namespace", pick(["a-b", "a.", 5, null])],
    ["default", pick([null, "x", "NaN", " 1.5f", "-Infinity", "<<1.0>>", 2 ** 31, tooLong, [], {}])],
    ["aliases", pick(["x", [1], ["a-b"], null])],
    ["order", pick(["up", 1])],
    ["doc", pick([1, null])],
  ]);
  target[name] = value;
}
