// Random Protobuf for buf.mjs: schemas as text, and messages by @bufbuild/protobuf's reflection. A seed repeats them.

const INTEGERS = "int32 int64 uint32 uint64 sint32 sint64 fixed32 fixed64 sfixed32 sfixed64".split(" ");
const KEYS = [...INTEGERS, "bool", "string"];
const SCALARS = [...KEYS, "bytes", "float", "double"];
const WELL_KNOWN = {
  timestamp: ["Timestamp"],
  duration: ["Duration"],
  field_mask: ["FieldMask"],
  struct: ["Struct", "Value", "ListValue"],
  wrappers: ["Int64Value", "UInt32Value", "FloatValue", "BoolValue", "StringValue", "BytesValue"],
  any: ["Any"],
  empty: ["Empty"],
};
const STRINGS = ['""', '"plain"', '"é\\u00e9\\n"', `'a"b' "\\\\"`, '"\\x01\\177"'];
const OPTIONS = {
  file: [
    'java_package = "a.b"',
    "optimize_for = CODE_SIZE",
    '(acme.options.owner) = "x"',
    "(acme.options.rule).limit.high = 7",
  ],
  message: ["deprecated = true", "(acme.options.rules) = { kinds: TWO }", '(confluent.message_meta).doc = "d"'],
  field: [
    "deprecated = false",
    "(acme.options.marks) = -9223372036854775808",
    "(.acme.options.ratio) = 3.4e38",
    '(confluent.field_meta) = { tags: ["b", "a"] params { key: "z" value: "1" } params { key: "a" value: "" } }',
  ],
};

/** Mulberry32. */
export function chanceFrom(seed) {
  let state = seed >>> 0;
  const below = (end) => {
    state = (state + 0x6d2b79f5) >>> 0;
    let t = Math.imul(state ^ (state >>> 15), 1 | state);
    t = (t + Math.imul(t ^ (t >>> 7), 61 | t)) ^ t;
    return ((t ^ (t >>> 14)) >>> 0) % end;
  };
  return {
    below,
    pick: (items) => items[below(items.length)],
    times: (most, make) => Array.from({ length: below(most + 1) }, make),
    some: (items) => items.filter(() => below(6) === 0),
  };
}

/** A file in a package of its own, which imports options.proto of the corpus. */
export function randomSchema(seed) {
  const { below, pick, times, some } = chanceFrom(seed);
  const isProto2 = below(2) === 0;
  let serial = 0;
  const types = [];
  const root = declare([`r${seed}`, "v1"], 0);
  const imports = [...Object.keys(WELL_KNOWN).map((name) => `google/protobuf/${name}`), "confluent/meta", "options"];
  return [
    `syntax = "${isProto2 ? "proto2" : "proto3"}"; package r${seed}.v1;`,
    ...imports.map((name) => `import ${name === "options" && below(3) === 0 ? "public " : ""}"${name}.proto";`),
    ...statements("file"),
    ...shuffled(declarations(root)),
  ].join("\n");

  /** Names come first, so that a field may use a type that is declared after it. */
  function declare(path, depth) {
    const named = (prefix) => [...path, `${prefix}${serial++}`];
    const enums = times(2, () => ({ path: named("E"), zero: `ZERO_${serial}` }));
    const count = depth === 0 ? 1 + below(3) : depth < 3 ? below(3) : 0;
    const messages = Array.from({ length: count }, () => declare(named("M"), depth + 1));
    types.push(...enums, ...messages);
    return { path, enums, messages };
  }

  function declarations({ enums, messages }) {
    return [...enums.map(enumText), ...messages.map(messageText)];
  }

  function enumText({ path, zero }) {
    const values = some([1, -1, 2, 300, 2147483647, -2147483648]).map((number) => `V_${serial++} = ${number};`);
    return `enum ${path.at(-1)} { ${zero} = 0; ${values.join(" ")} ${some(["reserved 5 to 9, -7;"])} }`;
  }

  function messageText(message) {
    const members = times(6, () => {
      if (below(6) > 0) return fieldText(message.path, false);
      const fields = [fieldText(message.path, true), ...times(2, () => fieldText(message.path, true))];
      return `oneof choice_${serial++} { ${fields.join(" ")} }`;
    });
    const rest = some(["reserved 18000 to 18005, 17000;", 'reserved "gone", "also";']);
    if (isProto2 && below(5) === 0)
      rest.push(
        `extensions 500000000 to max; extend ${message.path.at(-1)} { repeated sint64 x${serial++} = 500000001; }`,
      );
    const body = shuffled([...members, ...rest, ...declarations(message), ...statements("message")]);
    return `message ${message.path.at(-1)} { // a comment\n${body.join("\n")}\n}`;
  }

  function fieldText(scope, isInOneof) {
    const number = ++serial + pick([0, 0, 20000, 400000000]);
    const name = pick(["f", "snake_case_", "camelCase", "_lead", "a__b"]) + serial;
    const options = some([...OPTIONS.field, `json_name = "other ${serial}"`]);
    const tail = () => `= ${number}${options.length === 0 ? "" : ` [${options.join(", ")}]`}`;
    const label = isInOneof
      ? ""
      : pick(isProto2 ? ["optional", "optional", "repeated"] : ["", "", "optional", "repeated"]);
    const type = typeFrom(scope);
    if (!isInOneof && below(6) === 0) return `map<${pick(KEYS)}, ${type.name}> ${name} ${tail()};`;
    if (isProto2 && !isInOneof && below(12) === 0)
      return `${label} group G${serial} = ${number} { required int32 n = 1; }`;
    const isNumber = type.zero !== undefined || (SCALARS.includes(type.name) && !/string|bytes/.test(type.name));
    if (label === "repeated" && isNumber && below(2) === 0) options.push(`packed = ${pick([true, false])}`);
    const value = isProto2 && label !== "repeated" && below(2) === 0 ? defaultOf(type) : undefined;
    if (value !== undefined) options.push(`default = ${value}`);
    return `${label} ${type.name} ${name} ${tail()};`;
  }

  function typeFrom(scope) {
    if (below(2) === 0) return { name: pick(SCALARS) };
    if (below(3) === 0) return { name: `google.protobuf.${pick(Object.values(WELL_KNOWN).flat())}` };
    const { path, zero } = pick(types);
    const shared = path.findIndex((part, index) => part !== scope[index] || index === path.length - 1);
    return { name: below(4) === 0 ? `.${path.join(".")}` : path.slice(below(shared + 1)).join("."), zero };
  }

  function defaultOf({ name, zero }) {
    if (INTEGERS.includes(name)) {
      const wide = name.endsWith("64") ? ["9007199254740993"] : [];
      return pick(["0", "0x7f", "017", ...wide, ...(/^[uf]/.test(name) ? [] : ["-2147483648"])]);
    }
    if (name === "float" || name === "double") return pick(["1", "-0.1", "1e-7", "123456789", "1.5e30", "inf", "nan"]);
    if (name === "string" || name === "bytes") return pick(STRINGS);
    return name === "bool" ? pick(["true", "false"]) : zero;
  }

  function statements(kind) {
    return some(OPTIONS[kind]).map((option) => `option ${option};`);
  }

  function shuffled(items) {
    return items.reduce((all, item) => all.toSpliced(below(all.length + 1), 0, item), []);
  }
}

/** JSON for a message type of @bufbuild/protobuf. */
export function randomJson(type, chance, depth = 0) {
  const { below, pick, times } = chance;
  const special = {
    Timestamp: () => pick(["0001-01-01T00:00:00Z", "1969-12-31T23:59:59.5Z", "2026-02-28T01:02:03.000000004+05:30"]),
    Duration: () => pick(["0s", "-0.000001s", "315576000000.5s"]),
    FieldMask: () => pick(["", "a.fooBar,b"]),
    Struct: () => pick([{}, { a: null, b: [1.5, { c: "" }], d: false }]),
    Value: () => pick([null, 0, "", true, [], {}, [null]]),
    ListValue: () => pick([[], [null, [2]]]),
    Any: () =>
      pick([
        {},
        { "@type": "type.googleapis.com/google.protobuf.Duration", value: "1s" },
        { "@type": "type.googleapis.com/confluent.Meta", doc: "d" },
      ]),
  };
  if (type.typeName.startsWith("google.protobuf.")) {
    if (type.name in special) return special[type.name]();
    if (type.name.endsWith("Value")) return scalar(type.fields[0].scalar);
  }
  const json = {};
  const oneofs = new Set();
  for (const field of type.fields) {
    const isRequired = field.proto.label === 2;
    if (!isRequired && (depth > 3 || below(3) === 0 || oneofs.has(field.oneof ?? field))) continue;
    oneofs.add(field.oneof ?? field);
    const item = () => {
      if (field.message !== undefined) return randomJson(field.message, chance, depth + 1);
      return field.enum === undefined ? scalar(field.scalar) : pick(field.enum.values)[pick(["name", "number"])];
    };
    const entries = () => Object.fromEntries(times(3, () => [scalar(field.mapKey), item()]));
    json[pick([field.name, field.jsonName])] =
      field.fieldKind === "list" ? times(3, item) : field.fieldKind === "map" ? entries() : item();
  }
  return json;

  /** @param number of FieldDescriptorProto.Type */
  function scalar(number) {
    if (number === 1) return pick([0, -1.5, 1e-300, "NaN", "-Infinity"]);
    if (number === 2) return pick([0, 0.5, -1024, "Infinity"]);
    if (number === 8) return pick([true, false]);
    if (number === 9) return pick(["", "é😀\n", "plain"]);
    if (number === 12) return pick(["", "AP8=", "-_8"]);
    if ([3, 16, 18].includes(number)) return pick([0, -1, "9223372036854775807", "-9223372036854775808"]);
    if ([4, 6].includes(number)) return pick([0, 1, "9007199254740993", "18446744073709551615"]);
    return pick([7, 13].includes(number) ? [0, 128, 4294967295] : [0, -1, "2147483647", -2147483648]);
  }
}
