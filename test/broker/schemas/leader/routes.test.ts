import { createHash } from "node:crypto";
import { describe, expect, test } from "vitest";
import { REGISTRY_LIMITS } from "../../../../src/broker/schemas/limits.js";
import type { RegistryAction, Rights } from "../../../../src/broker/schemas/registry-interfaces.js";
import { formatOf } from "../../../../src/protocol/schemas/schema-format-lookup.js";
import { RegistryStage } from "./stage.js";

/** A request line, an optional body, and the expected response: an error code or the contents of the body. */
type Step = readonly [line: string, answer: unknown] | readonly [line: string, body: unknown, answer: unknown];

async function play(steps: readonly Step[], stage = new RegistryStage(), may?: Rights): Promise<RegistryStage> {
  for (const step of steps) {
    const answer = await stage.ask(step[0], step.length === 3 ? step[1] : undefined, may);
    expect({ call: step.slice(0, -1), answer }).toMatchObject({ answer: step.at(-1) });
  }
  return stage;
}

const refer = (schema: string, subject: string, version = 1) => ({
  schema,
  references: [{ name: subject, subject, version }],
});
const guid = (text: string) =>
  createHash("md5")
    .update(text)
    .digest("hex")
    .replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");

const properties = (properties: object) => ({ metadata: { properties } });
const numbered = (version: number) => properties({ "confluent:version": String(version) });
const ENCRYPTING = { domainRules: [{ name: "hide", type: "ENCRYPT", tags: ["PII"] }] };

const TWO_SUBJECTS: readonly Step[] = [
  ["POST /subjects/s/versions", "a", { id: 1, version: 1 }],
  ["POST /subjects/s/versions", "a b?", { id: 2, version: 2 }],
  ["POST /subjects/t%2Fu/versions", " a ", { id: 1, version: 1, schema: "a" }],
];

const STORIES: { readonly [name: string]: readonly Step[] } = {
  "an id belongs to the content, and a version to the subject": [
    ...TWO_SUBJECTS,
    [
      "POST /subjects/s/versions",
      { schema: " a", later: 1, id: -1, version: 0, references: null, metadata: null },
      { id: 1, version: 1 },
    ],
    ["POST /subjects/j/versions", { schema: "a", schemaType: "JSON" }, { id: 3, schemaType: "JSON" }],
    ["POST /subjects/s/versions", { schema: "a c?", version: 7 }, 42201],
    ["POST /subjects/s/versions", { schema: "a c?", version: 3 }, { id: 4, version: 3 }],
  ],
  "subjects, versions and schemas are read": [
    ...TWO_SUBJECTS,
    ["GET /subjects", ["s", "t/u"]],
    ["GET /subjects/?subjectPrefix=:*:t", ["t/u"]],
    ["GET /subjects?offset=1&limit=-1", ["t/u"]],
    ["GET /subjects?limit=1", ["s"]],
    ["GET /subjects?limit=few", 400],
    ["GET /subjects/s/versions", [1, 2]],
    ["GET /subjects/:.:s/versions?offset=1", [2]],
    ["GET /subjects/x/versions", 40401],
    ["GET /subjects/s/versions/latest", { subject: "s", version: 2, id: 2, schema: "a b?" }],
    ["GET /subjects/s/versions/-1", { version: 2 }],
    ["GET /subjects/s/versions/1/schema", "a"],
    ["GET /subjects/s/versions/3", 40402],
    ["GET /subjects/x/versions/1", 40401],
    ["GET /subjects/s/versions/0", 42202],
    ["GET /subjects/s/versions/2147483648", 42202],
    ["GET /schemas", [{ id: 1 }, { id: 2 }, { id: 1 }]],
    ["GET /schemas?latestOnly=true&subjectPrefix=s", [{ id: 2 }]],
    ["GET /schemas/ids/1?subject=other&fetchMaxId=True", { schema: "a", maxId: 2 }],
    ["GET /schemas/ids/2/schema", "a b?"],
    ["GET /schemas/ids/1/subjects", ["s", "t/u"]],
    ["GET /schemas/ids/1/versions?offset=1", [{ subject: "t/u", version: 1 }]],
    ["GET /schemas/ids/3", 40403],
    ["GET /schemas/ids/3/versions", 40403],
    ["GET /schemas/ids/one", 404],
    [`GET /schemas/guids/${guid("a b?")}`, { schema: "a b?" }],
    [`GET /schemas/guids/${guid("a")}/ids`, [{ context: ".", id: 1 }]],
    [`GET /schemas/guids/${guid("z")}`, 40403],
    ["GET /schemas/types", ["AVRO", "PROTOBUF", "JSON"]],
    ["GET /contexts", ["."]],
    ["GET /", {}],
  ],
  "a lookup finds a schema however it is spaced, and sorted only with normalize": [
    ...TWO_SUBJECTS,
    ["POST /subjects/s", "a  b?", { subject: "s", version: 2, id: 2, schema: "a b?" }],
    ["POST /subjects/s", "b? a", 40403],
    ["POST /subjects/s?normalize=true", "b? a", { id: 2 }],
    ["POST /subjects/x", "a", 40401],
    ["POST /subjects/n/versions?normalize=true", "z y", { schema: "y z" }],
    ["PUT /config", { normalize: true }, { normalize: true }],
    ["POST /subjects/s", "b? a", { id: 2 }],
    ["PUT /config/s", { normalize: false }, { normalize: false }],
    ["POST /subjects/s", "b? a", 40403],
  ],
  "Protobuf alone has a serialized form": [
    ["POST /subjects/p/versions", { schema: "a b", schemaType: "PROTOBUF" }, { id: 1 }],
    ["POST /subjects/s/versions", "a b", { id: 2 }],
    ["GET /schemas/ids/1?format=serialized", { schema: "a+b" }],
    ["GET /subjects/p/versions/1?format=serialized", { schema: "a+b" }],
    ["POST /subjects/p?format=serialized", { schema: "a b", schemaType: "PROTOBUF" }, { schema: "a+b" }],
    ["GET /schemas/ids/2?format=serialized", { schema: "a b" }],
  ],
  "what is malformed is refused": [
    ["POST /subjects/s/versions", "(", 42201],
    ["POST /subjects/s/versions", "A", 42201],
    ["POST /subjects/s/versions", "", 42201],
    ["POST /subjects/s/versions", { schema: {} }, 42201],
    ["POST /subjects/s/versions", { schema: "a", schemaType: "XML" }, 42201],
    ["POST /subjects/s/versions", { schema: "a", references: [{ name: "a" }] }, 42201],
    ["POST /subjects/s/versions", { schema: "a", metadata: 1 }, 42201],
    ["POST /subjects/s/versions", { schema: "a", metadata: { a: "a".repeat(65_536) } }, 42209],
    ["POST /subjects/s/versions", { schema: "a", id: "1" }, 400],
    ["POST /subjects/s/versions", [], 400],
    ["POST /subjects/s/versions", 400],
    ["POST /subjects/a%0Ab/versions", "a", 42208],
    ["POST /subjects/:.context:s/versions", "a", 42208],
    ["POST /subjects/__GLOBAL/versions", "a", 42208],
    [`POST /subjects/${"s".repeat(1_001)}/versions`, "a", 42208],
    ["GET /subjects/%E0/versions", 400],
    ["GET /subjects", []],
    [`POST /subjects/${"s".repeat(1_000)}/versions`, "a", { id: 1 }],
    ["POST /subjects/__proto__/versions", "a", { id: 1 }],
  ],
  "a version is deleted softly first, and its id is not given again": [
    ...TWO_SUBJECTS,
    ["DELETE /subjects/s/versions/2?permanent=true", 40407],
    ["DELETE /subjects/s/versions/latest", 2],
    ["DELETE /subjects/s/versions/2", 40406],
    ["DELETE /subjects/s/versions/3", 40402],
    ["DELETE /subjects/x/versions/1", 40401],
    ["GET /subjects/s/versions", [1]],
    ["GET /subjects/s/versions?deleted=true", [1, 2]],
    ["GET /subjects/s/versions?deletedOnly=true", [2]],
    ["GET /subjects/s/versions/2", 40402],
    ["GET /subjects/s/versions/2?deleted=true", { id: 2, deleted: true }],
    ["POST /subjects/s", "a b?", 40403],
    ["POST /subjects/s?deleted=true", "a b?", { version: 2 }],
    ["GET /schemas/ids/2", { schema: "a b?" }],
    ["GET /schemas/ids/2/subjects", []],
    ["DELETE /subjects/s/versions/2?permanent=true", 2],
    ["GET /schemas/ids/2", 40403],
    ["POST /subjects/s/versions", "a c?", { id: 3, version: 2 }],
  ],
  "a subject is deleted softly first, and keeps its level until the permanent deletion": [
    ...TWO_SUBJECTS,
    ["PUT /config/s", { compatibility: "NONE" }, { compatibility: "NONE" }],
    ["DELETE /subjects/s?permanent=true", 40405],
    ["DELETE /subjects/s", [1, 2]],
    ["DELETE /subjects/s", 40404],
    ["GET /config/s", { compatibilityLevel: "NONE" }],
    ["GET /subjects", ["t/u"]],
    ["GET /subjects?deleted=true", ["s", "t/u"]],
    ["GET /subjects?deletedOnly=true", ["s"]],
    ["GET /subjects/s/versions/latest", 40401],
    ["POST /subjects/s/versions", "a b?", { id: 2, version: 3 }],
    ["DELETE /subjects/s", [3]],
    ["DELETE /subjects/s?permanent=true", [1, 2, 3]],
    ["GET /config/s", 40408],
    ["DELETE /subjects/s", 40401],
    ["GET /schemas/ids/1/subjects?deleted=true", ["t/u"]],
  ],
  "a subject's mode stays until its last version is deleted permanently": [
    ["POST /subjects/s/versions", "a", { id: 1 }],
    ["PUT /mode/s", { mode: "READWRITE" }, { mode: "READWRITE" }],
    ["DELETE /subjects/s/versions/1", 1],
    ["GET /mode/s", { mode: "READWRITE" }],
    ["DELETE /subjects/s/versions/1?permanent=true", 1],
    ["GET /mode/s", 40409],
  ],
  "unimplemented settings, fields and parameters are rejected unless they are off": [
    ["PUT /config", { compatibility: "NONE", overrideRuleSet: ENCRYPTING }, 42205],
    ["PUT /config", { compatibility: "NONE", alias: "t" }, 42205],
    ["PUT /config", { compatibility: "NONE", normalise: true }, 42205],
    ["PUT /config", { compatibilityLevel: "NONE", normalize: true }, 42203],
    ["GET /config", { compatibilityLevel: "BACKWARD" }],
    [
      "PUT /config",
      { compatibility: "FULL", alias: null, validateFields: false, defaultRuleSet: {} },
      { compatibility: "FULL" },
    ],
    ["POST /subjects/s/versions", { schema: "a", schemaTagsToAdd: [{ tags: ["PII"] }] }, 42205],
    ["POST /subjects/s/versions", { schema: "a", schemaType: "PROTOBUF", schemaTagsToAdd: [] }, { id: 1 }],
    ["GET /schemas/ids/1?format=ignore_extensions", 42205],
    ["GET /schemas?ruleType=ENCRYPT", 42205],
    ["GET /schemas?aliases=false", [{ id: 1 }]],
    ["POST /compatibility/subjects/:.eu:s/versions", "a", 42208],
  ],
  "empty requests and references across types are answered as by Confluent": [
    ...TWO_SUBJECTS,
    ["GET /subjects?limit=0", ["s", "t/u"]],
    ["GET /subjects?deleted_only=true", []],
    ["PUT /config/s", {}, expect.any(Object)],
    ["GET /config/s", 40408],
    ["POST /subjects/s", "", 40403],
    ["POST /subjects/j/versions", { ...refer("@s", "s"), schemaType: "JSON" }, 42201],
  ],
  "metadata alone makes a version, which is found by its properties": [
    ["POST /subjects/s/versions", properties({ major: "1" }), 42201],
    ["POST /subjects/s/versions", "a", { id: 1 }],
    ["POST /subjects/s/versions", properties({ major: "1" }), { version: 2, schema: "a" }],
    ["POST /subjects/s/versions", properties({ major: "2" }), { version: 3 }],
    ["POST /subjects/s/versions", properties({ major: "2" }), { version: 3 }],
    ["GET /subjects/s/metadata?key=major&value=1", { version: 2 }],
    ["GET /subjects/s/metadata?key=major&value=3", 40403],
    ["GET /subjects/t/metadata?key=major&value=1", 40401],
  ],
  "confluent:version follows the version, and a repeated registration adds none": [
    ["POST /subjects/s/versions", { schema: "a", ...numbered(1) }, numbered(1)],
    ["POST /subjects/s/versions", "a b?", numbered(2)],
    ["POST /subjects/s/versions", { schema: "a c?", ...numbered(1) }, numbered(3)],
    ["POST /subjects/s/versions", { schema: "a c?", ...numbered(1) }, { version: 3 }],
    ["POST /subjects/s/versions", { schema: "a", ...numbered(4) }, { version: 4 }],
    ["POST /subjects/s", { schema: "a", ...numbered(1) }, { version: 1 }],
  ],
  "what is referenced stays": [
    ["POST /subjects/s/versions", refer("@r", "r"), 42201],
    ["POST /subjects/r/versions", "a", { id: 1 }],
    ["POST /subjects/s/versions", "@r", 42201],
    [
      "POST /subjects/s/versions",
      refer("@r", "r", -1),
      { id: 2, references: [{ name: "r", subject: "r", version: 1 }] },
    ],
    ["POST /subjects/t/versions", refer("@s @r", "s"), { id: 3 }],
    ["GET /subjects/r/versions/1/referencedby", [2]],
    ["DELETE /subjects/r", 42206],
    ["DELETE /subjects/s/versions/1", 42206],
    ["DELETE /subjects/t", [1]],
    ["GET /subjects/s/versions/1/referencedby", []],
    ["DELETE /subjects/s", [1]],
    ["POST /subjects/u/versions", refer("@s", "s"), 42201],
    ["DELETE /subjects/s?permanent=true", 42206],
    ["DELETE /subjects/t?permanent=true", [1]],
    ["DELETE /subjects/s?permanent=true", [1]],
  ],
  "metadata and rules are given back, belong to the id, and pass to the next version": [
    ["POST /subjects/s/versions", "a", { id: 1 }],
    [
      "POST /subjects/s/versions",
      { schema: "a", metadata: { properties: { x: "1", y: "2" } }, ruleSet: { domainRules: [{ name: "r" }] } },
      { id: 2 },
    ],
    ["POST /subjects/s", { schema: "a", metadata: { tags: {}, properties: { y: "2", x: "1" } } }, { id: 2 }],
    ["POST /subjects/s", { schema: "a", metadata: {} }, { id: 1 }],
    ["POST /subjects/s/versions", "a b?", { id: 3 }],
    ["GET /schemas/ids/3", { metadata: { properties: { x: "1" } }, ruleSet: { domainRules: [{ name: "r" }] } }],
  ],
  "a level is the subject's own, or else the registry's": [
    ["GET /config", { compatibilityLevel: "BACKWARD" }],
    ["GET /config/s", 40408],
    ["PUT /config", { compatibility: "full" }, { compatibility: "FULL" }],
    ["GET /config/s?defaultToGlobal=true", { compatibilityLevel: "FULL" }],
    ["PUT /config/s", { compatibility: "SOME" }, 42203],
    ["PUT /config/s", { compatibilityLevel: "NONE" }, 42203],
    ["PUT /config/s", { compatibility: "NONE" }, { compatibility: "NONE" }],
    ["PUT /config/s", { normalize: true }, { normalize: true }],
    ["GET /config/s", { compatibilityLevel: "NONE", normalize: true }],
    ["DELETE /config/s", { compatibilityLevel: "NONE" }],
    ["DELETE /config/s", 40401],
    ["DELETE /config", { compatibilityLevel: "FULL" }],
    ["GET /config/", { compatibilityLevel: "BACKWARD" }],
  ],
  "a check names its reasons, and writes nothing": [
    ["POST /compatibility/subjects/s/versions/latest", "a", { is_compatible: true }],
    ["POST /compatibility/subjects/s/versions/1", "a", 40402],
    ["POST /compatibility/subjects/s/versions/latest", "A", 42201],
    ["POST /subjects/s/versions", "a b", { id: 1 }],
    ["POST /subjects/s/versions", "a", { id: 2 }],
    ["POST /compatibility/subjects/s/versions/1?verbose=true", "b", { is_compatible: true, messages: [] }],
    [
      "POST /compatibility/subjects/s/versions?verbose=true",
      "b",
      {
        is_compatible: false,
        messages: [
          "{errorType:'MISSING', description:'The new schema needs b, the old schema lacks it', additionalInfo:'/b'}",
          "{oldSchemaVersion: 2}",
          "{compatibility: 'BACKWARD'}",
        ],
      },
    ],
    ["POST /subjects/s/versions", { schema: "a", schemaType: "JSON" }, 409],
    ["POST /subjects/s/versions", "a  b", { id: 1 }],
    ["GET /subjects/s/versions", [1, 2]],
  ],
  "read-only refuses changes, and still answers a producer's known schema": [
    ...TWO_SUBJECTS,
    ["GET /mode", { mode: "READWRITE" }],
    ["GET /mode/s", 40409],
    ["PUT /mode", { mode: "ASLEEP" }, 42204],
    ["PUT /mode", { mode: "readonly" }, { mode: "READONLY" }],
    ["GET /mode/s?defaultToGlobal=true", { mode: "READONLY" }],
    ["POST /subjects/s/versions", " a", { id: 1 }],
    ["POST /subjects/s/versions", "a c?", 42205],
    ["DELETE /subjects/s", 42205],
    ["DELETE /subjects/s/versions/1", 42205],
    ["PUT /config/s", { compatibility: "NONE" }, 42205],
    ["DELETE /config", 42205],
    ["PUT /mode/s", { mode: "READWRITE" }, { mode: "READWRITE" }],
    ["POST /subjects/s/versions", "a c?", { id: 3 }],
    ["PUT /mode", { mode: "READONLY_OVERRIDE" }, { mode: "READONLY_OVERRIDE" }],
    ["POST /subjects/s/versions", "a d?", 42205],
    ["DELETE /mode", { mode: "READONLY_OVERRIDE" }],
    ["DELETE /mode/s", { mode: "READWRITE" }],
    ["DELETE /mode/s", 40401],
  ],
  "IMPORT takes ids, versions and texts as they are, and overwrites none": [
    ["POST /subjects/s/versions", "a", { id: 1 }],
    ["POST /subjects/i/versions", { schema: "b", id: 9 }, 42205],
    ["PUT /mode", { mode: "IMPORT" }, 42205],
    ["PUT /mode/i", { mode: "IMPORT" }, { mode: "IMPORT" }],
    ["POST /subjects/i/versions", "b", 42205],
    ["POST /subjects/i/versions", { schema: "B  c", id: 90, version: 5 }, { id: 90, version: 5, guid: guid("B  c") }],
    ["POST /subjects/i/versions", { schema: "B  c", id: 90, version: 5 }, { id: 90, version: 5 }],
    ["POST /subjects/i/versions", { schema: "d", id: 40, version: 2 }, { id: 40, version: 2 }],
    ["POST /subjects/i/versions", { schema: "e", id: 1 }, 42205],
    ["POST /subjects/i/versions", { schema: "e", id: 41, version: 2 }, 42207],
    ["POST /subjects/i/versions", { schema: " a", id: 1 }, { id: 1, version: 6 }],
    ["GET /subjects/i/versions", [2, 5, 6]],
    ["DELETE /mode/i", { mode: "IMPORT" }],
    ["POST /subjects/i/versions", "B c", { id: 90 }],
    ["POST /subjects/s/versions", "a b?", { id: 91 }],
    ["PUT /mode?force=true", { mode: "IMPORT" }, { mode: "IMPORT" }],
    ["POST /subjects/last/versions", { schema: "z", id: 2 ** 31 - 1 }, { version: 1 }],
    ["DELETE /mode", { mode: "IMPORT" }],
    ["POST /subjects/s/versions", "a c?", 42205],
  ],
};

describe("the registry's routes", () => {
  test.each(Object.entries(STORIES))("%s", async (_name, steps) => {
    const stage = await play(steps);
    expect(stage.warnings).toEqual([]);
  });

  test("responses have Confluent's fields and no others", async () => {
    const stage = await play(TWO_SUBJECTS);
    const schema = { guid: guid("a"), schemaType: "AVRO", schema: "a" };
    expect(await stage.ask("POST /subjects/s/versions", "a")).toEqual({ id: 1, version: 1, ...schema });
    expect(await stage.ask("GET /subjects/s/versions/1")).toEqual({ subject: "s", id: 1, version: 1, ...schema });
    expect(await stage.ask("GET /schemas/ids/1")).toEqual(schema);
    expect(await stage.ask("GET /config")).toEqual({ compatibilityLevel: "BACKWARD" });
    expect(await stage.ask("POST /compatibility/subjects/s/versions", "z")).toEqual({ is_compatible: false });
  });

  test.each([
    ["GET /associations/resources/-/orders?resourceType=topic", 404, 404, "HTTP 404 Not Found"],
    ["GET /subjects//versions", 404, 404, "HTTP 404 Not Found"],
    ["GET /subjects/s", 405, 405, "HTTP 405 Method Not Allowed"],
    ["constructor /subjects", 405, 405, "HTTP 405 Method Not Allowed"],
    ["GET /subjects/s/versions", 404, 40401, "Subject 's' not found."],
  ])("%s is an error in Confluent's shape", async (line, status, code, message) => {
    expect(await new RegistryStage().call(line)).toEqual({ status, body: { error_code: code, message } });
  });

  // The versions are "a x" and "a y".
  test.each([
    ["NONE", ["a", "y", "y a", "a y x", "x y z", "z"]],
    ["BACKWARD", ["a", "y", "y a"]],
    ["BACKWARD_TRANSITIVE", ["a"]],
    ["FORWARD", ["a y x", "y a"]],
    ["FORWARD_TRANSITIVE", ["a y x"]],
    ["FULL", ["y a"]],
    ["FULL_TRANSITIVE", []],
  ])("compatibility level %s accepts only the new schemas %j", async (compatibility, listed) => {
    const taken = new Set<string>(listed);
    for (const candidate of ["a", "y", "y a", "a y x", "x y z", "z"])
      await play([
        ["PUT /config", { compatibility: "NONE" }, {}],
        ["POST /subjects/s/versions", "a x", { id: 1 }],
        ["POST /subjects/s/versions", "a y", { id: 2 }],
        ["PUT /config/s", { compatibility }, { compatibility }],
        ["POST /compatibility/subjects/s/versions", candidate, { is_compatible: taken.has(candidate) }],
        ["POST /subjects/s/versions", candidate, taken.has(candidate) ? { id: 3 } : 409],
      ]);
  });

  test("a schema is limited to 4 MiB, and a list of more than 16 MiB is read in pages", async () => {
    const [stage, most] = [new RegistryStage(), "a".repeat(4 * 1024 * 1024)];
    for (const subject of "stuvw")
      expect((await stage.call(`POST /subjects/${subject}/versions`, most)).status).toBe(200);
    expect(await stage.ask("POST /subjects/x/versions", `${most}a`)).toBe(42209);
    expect(await stage.ask("POST /subjects/x/versions", most + most)).toBe(413);
    expect(await stage.ask("GET /schemas")).toBe(42209);
    expect(await stage.ask("GET /schemas?offset=4&limit=3")).toHaveLength(1);
  });

  test("non-ASCII text passes through the parser's thread unchanged, even with references", async () => {
    const named = (name: string, type: string) =>
      JSON.stringify({ type: "record", name, doc: "ü 🛶\n", fields: [{ name: "a", type }] });
    const references = [{ name: "Inner", subject: "inner", version: 1 }];
    const steps: readonly Step[] = [
      ["POST /subjects/inner/versions", named("Inner", "int"), { schema: named("Inner", "int") }],
      [
        "POST /subjects/outer/versions",
        { schema: named("Outer", "Inner"), references },
        { schema: named("Outer", "Inner") },
      ],
    ];
    await play(steps, new RegistryStage(formatOf));
  });

  test("Protobuf has one id as text and as descriptor", async () => {
    const [stage, schemaType] = [new RegistryStage(formatOf), "PROTOBUF"];
    await stage.ask("POST /subjects/s/versions", {
      schemaType,
      schema: 'syntax = "proto3"; message M { int32 a = 1; }',
    });
    const schema = await stage.ask("GET /schemas/ids/1/schema?format=serialized");
    const steps: readonly Step[] = [
      ["POST /subjects/s", { schemaType, schema }, { id: 1, schema }],
      ["POST /subjects/t/versions", { schemaType, schema }, { id: 1, schema }],
      ["PUT /mode/i", { mode: "IMPORT" }, {}],
      [
        "POST /subjects/i/versions",
        { schemaType, schema, id: 5 },
        { schema: expect.stringContaining("message M") as unknown },
      ],
    ];
    await play(steps, stage);
  });

  test("Avro is stored in its formatted form, and an error names the field", async () => {
    const record = (...names: string[]) =>
      JSON.stringify({ type: "record", name: "R", fields: names.map((name) => ({ name, type: "int" })) }, null, 2);
    const stage = await play(
      [
        ["POST /subjects/k/versions", '{"type": "string"}', { id: 1, schema: '"string"' }],
        ["POST /subjects/v/versions", record("a"), { id: 2 }],
        ["POST /subjects/v", record("a"), { id: 2 }],
      ],
      new RegistryStage(formatOf),
    );
    expect(await stage.call("POST /subjects/v/versions", record("a", "price"))).toMatchObject({
      status: 409,
      body: { message: expect.stringMatching(/READER_FIELD_MISSING_DEFAULT_VALUE.*price/) as unknown },
    });
  });
});

describe("schemas from another registry", () => {
  const record = (name: string, ...fields: object[]) => JSON.stringify({ type: "record", name, fields });
  const [ID, NOTE] = [
    { name: "id", type: "long" },
    { name: "note", type: "string", default: "" },
  ];
  const SECRET = { name: "code", type: "string", "confluent:tags": ["PII"] };

  function migrated(...values: { subject: string; id: number; schema: string; [more: string]: unknown }[]) {
    const stage = new RegistryStage(formatOf);
    for (const value of values)
      stage.append({ keytype: "SCHEMA", subject: value.subject, version: value["version"] ?? 1, magic: 1 }, value);
    return stage;
  }

  test("an id of a context is neither resolved to another schema nor assigned again", async () => {
    const stage = migrated(
      { subject: "pay", id: 1, schema: '"long"' },
      { subject: ":.eu:pay", id: 1, schema: '"int"' },
      { subject: ":.eu:stock", id: 1, schema: '"int"' },
      { subject: ":.eu:other", id: 2, schema: '"bytes"' },
    );
    const steps: readonly Step[] = [
      ["GET /schemas/ids/1?subject=:.eu:stock", 42208],
      ["GET /schemas/ids/1/schema?subject=stock", 40403],
      ["GET /schemas/ids/1/schema?subject=pay", '"long"'],
      ["POST /subjects/other/versions", '"string"', { id: 3 }],
    ];
    await play(steps, stage);
    stage.append({ keytype: "SCHEMA", subject: ":.eu:stock", version: 1, magic: 1 }, null);
    await play([["GET /schemas/ids/1/schema?subject=stock", '"long"']], stage);
  });

  test.each([
    ["overrideRuleSet", null],
    ["defaultRuleSet", "s"],
    ["overrideRuleSet", ":.__GLOBAL:"],
  ])("producers get no schema without the encryption rule in the %s of %s", async (name, subject) => {
    const schema = record("R", SECRET);
    const stage = migrated({ subject: "s", id: 1, schema }, { subject: "untagged", id: 2, schema: '"int"' });
    stage.append({ keytype: "CONFIG", subject, magic: 0 }, { [name]: ENCRYPTING });
    const steps: readonly Step[] = [
      ["POST /subjects/s/versions", schema, 42205],
      ["POST /subjects/s/versions", record("R", SECRET, NOTE), 42205],
      ["POST /subjects/s", schema, 42205],
      ["GET /subjects/s/versions/latest", 42205],
      ["GET /schemas/ids/1", { schema }],
      ["POST /subjects/untagged/versions", '"int"', { id: 2 }],
      ["GET /config/s?defaultToGlobal=true", { [name]: ENCRYPTING }],
      ["POST /subjects/s/versions", { ruleSet: ENCRYPTING }, { version: 2 }],
      ["POST /subjects/s", schema, { ruleSet: ENCRYPTING }],
      ["POST /subjects/s/versions", record("R", SECRET, NOTE), { version: 3, ruleSet: ENCRYPTING }],
      ["POST /subjects/s/versions", { ruleSet: {} }, 42205],
    ];
    await play(steps, stage);
  });

  test.each([
    { alias: "t" },
    { compatibilityGroup: "major" },
    { validateFields: true },
    { overrideMetadata: { tags: { "**.code": ["PII"] } } },
    { defaultRuleSet: ENCRYPTING },
  ])("a stored %j blocks new versions until the error's advice is followed", async (config) => {
    const stage = migrated();
    stage.append({ keytype: "CONFIG", subject: "s", magic: 0 }, config);
    const { status, body } = await stage.call("POST /subjects/s/versions", '"int"');
    expect(status).toBe(422);
    const [, json = "", line = ""] = /send (.*) to (PUT .*)\.$/.exec((body as { message: string }).message) ?? [];
    await stage.ask(line, JSON.parse(json));
    await play([["POST /subjects/s/versions", '"int"', { id: 1 }]], stage);
  });

  test("an imported schema with metadata and rules is found by both Confluent's GUID and Kontiki's GUID", async () => {
    const stage = migrated({
      subject: "s",
      id: 1,
      schema: "x",
      ...properties({ b: "2", a: "1" }),
      ruleSet: ENCRYPTING,
    });
    const theirs = guid("x\x01a1b2\x01hideTRANSFORMWRITEREADENCRYPTPII");
    const own = guid(
      'x\x01{"properties":{"a":"1","b":"2"}}\x01{"domainRules":[{"name":"hide","tags":["PII"],"type":"ENCRYPT"}]}',
    );
    await play([["GET /schemas/ids/1", { guid: own }]], stage);
    for (const one of [own, theirs]) await play([[`GET /schemas/guids/${one}`, { guid: one, schema: "x" }]], stage);
  });

  test("an Avro schema with references is found and served with them inlined", async () => {
    const outer = (inner: string) => record("Outer", { name: "a", type: JSON.parse(inner) as unknown });
    const [inner, inlined] = [record("Inner", ID), outer(record("Inner", ID))];
    const stage = migrated(
      { subject: "Inner", id: 1, schema: inner },
      { subject: "s", id: 2, ...refer(outer('"Inner"'), "Inner") },
    );
    const steps: readonly Step[] = [
      ["POST /subjects/s", inlined, { id: 2 }],
      ["POST /subjects/s/versions", inlined, { id: 2 }],
      ["POST /subjects/s", outer(record("Inner", ID, NOTE)), 40403],
      ["GET /schemas/ids/2/schema?format=resolved", inlined],
    ];
    await play(steps, stage);
  });

  test("sorted keys do not hide a schema, and equivalent versions keep their ids", async () => {
    const stage = migrated(
      { subject: "s", id: 1, schema: '{"a":1,"b":2,"c":3,"type":"int"}' },
      { subject: "s", id: 2, version: 2, schema: '{"type":"int","b":2,"a":1,"c":3}' },
      { subject: "j", id: 3, schema: '{"title":"t","type":"string"}', schemaType: "JSON" },
    );
    const steps: readonly Step[] = [
      ["POST /subjects/s", '{"type":"int","a":1,"b":2,"c":3}', { id: 1 }],
      ["POST /subjects/s", '{"type":"int","c":3,"b":2,"a":1}', { id: 2 }],
      ["POST /subjects/s", '{"type":"int","c":1,"b":2,"a":3}', 40403],
      ["POST /subjects/j", { schema: '{"type":"string","title":"t"}', schemaType: "JSON" }, { id: 3 }],
    ];
    await play(steps, stage);
  });

  test("a new version may keep existing invalid names and defaults, but adds some only with validation off", async () => {
    const row = (...more: object[]) => record("pg-prod.Value", { ...ID, default: null }, ...more);
    const steps: readonly Step[] = [
      ["POST /subjects/s/versions", row(NOTE), { version: 2 }],
      ["POST /subjects/s/versions", row({ ...NOTE, default: null }), 42201],
      ["POST /subjects/t/versions", row(), 42201],
      ["PUT /config", { validateNewSchemas: false }, { validateNewSchemas: false }],
      ["POST /subjects/t/versions", row(), { version: 1 }],
      ["PUT /config/t", { validateNewSchemas: true }, { validateNewSchemas: true }],
      ["POST /compatibility/subjects/t/versions", row(NOTE), 42201],
    ];
    await play(steps, migrated({ subject: "s", id: 1, schema: row() }));
  });

  test("a schema whose alias names another field is compatible with itself, and evolves without the alias", async () => {
    const schema = record("R", { ...ID, aliases: ["note"] }, NOTE);
    const steps: readonly Step[] = [
      ["POST /compatibility/subjects/s/versions", schema, { is_compatible: true }],
      ["POST /subjects/s/versions", record("R", ID, NOTE), { version: 2 }],
    ];
    await play(steps, migrated({ subject: "s", id: 1, schema }));
  });
});

describe("the broker's memory", () => {
  test("a full registry accepts no new version until a version is deleted permanently, even after loading", async () => {
    const stage = new RegistryStage();
    stage.bytesMax = 10_000;
    await play([["POST /subjects/s/versions", "a".repeat(10_000), { id: 1 }]], stage);
    stage.reload();
    const steps: readonly Step[] = [
      ["POST /subjects/t/versions", "b", 42209],
      ["POST /subjects/s/versions", "a".repeat(10_000), { id: 1 }],
      ["PUT /config", { compatibility: "NONE" }, { compatibility: "NONE" }],
      ["DELETE /subjects/s/versions/1", 1],
      ["POST /subjects/t/versions", "b", 42209],
      ["DELETE /subjects/s?permanent=true", [1]],
      ["POST /subjects/t/versions", "b", { id: 2 }],
    ];
    await play(steps, stage);
  });

  test.each([
    ["a", 9],
    ["\u20ac", 4],
  ])("a memory budget of 1 MiB holds large schemas with %s %i times", async (sign, count) => {
    const stage = new RegistryStage();
    const share = stage.memoryBudget.shares.schemas;
    share.limitBytes = 2 ** 20;
    const post = (i: number) => stage.ask(`POST /subjects/s${i}/versions`, `${sign}${"a".repeat(100_000 + i)}`);
    for (let i = 0; i < count; i++) expect(await post(i)).toMatchObject({ id: i + 1 });
    expect([await post(count), share.rejections]).toEqual([42209, 1]);
    for (let i = 0; i < count; i++)
      for (const query of ["", "?permanent=true"]) await stage.ask(`DELETE /subjects/s${i}${query}`);
    stage.reload();
    expect(share.usedBytes).toBe(0);
  });

  test("the settings of subjects without versions count too", async () => {
    const stage = new RegistryStage();
    const share = stage.memoryBudget.shares.schemas;
    share.limitBytes = 2 ** 20;
    const put = (i: number) => stage.ask(`PUT /config/${"s".repeat(900)}${i}`, { compatibility: "NONE" });
    for (let i = 0; i < 1_000; i++) await put(i);
    expect(await put(1_000)).toBe(42209);
    expect(share.peakBytes).toBeLessThan(share.limitBytes);
  });

  test("a body of very many JSON values is rejected unparsed; the content of its strings does not count", async () => {
    const many = (count: number) => Array.from({ length: count }, () => 0);
    await play([
      ["POST /subjects/s/versions", { schema: "a", other: many(REGISTRY_LIMITS.bodyValues) }, 413],
      ["POST /subjects/s/versions", { schema: "a", text: "\\", other: many(REGISTRY_LIMITS.bodyValues) }, 413],
      ["POST /subjects/s/versions", { schema: "a", other: many(REGISTRY_LIMITS.bodyValues - 3) }, { id: 1 }],
      ["POST /subjects/s/versions", { schema: "a", other: '",[{'.repeat(REGISTRY_LIMITS.bodyValues) }, { id: 1 }],
    ]);
  });
});

describe("permissions", () => {
  const allBut =
    (action: RegistryAction, subject: string | null): Rights =>
    (a, s) =>
      a !== action || s !== subject;

  test.each<[string, unknown, RegistryAction, string | null]>([
    ["GET /subjects/s/versions", undefined, "read", "s"],
    ["GET /subjects/s/versions/1", undefined, "read", "s"],
    ["GET /subjects/s/versions/1/schema", undefined, "read", "s"],
    ["GET /subjects/s/versions/1/referencedby", undefined, "read", "s"],
    ["GET /subjects/absent/versions/1", undefined, "read", "absent"],
    ["GET /schemas/ids/2", undefined, "read", "s"],
    ["GET /schemas/ids/2/schema", undefined, "read", "s"],
    ["GET /schemas/ids/2/subjects", undefined, "read", "s"],
    ["GET /schemas/ids/2/versions", undefined, "read", "s"],
    [`GET /schemas/guids/${guid("a b?")}`, undefined, "read", "s"],
    [`GET /schemas/guids/${guid("a b?")}/ids`, undefined, "read", "s"],
    ["GET /subjects/s/metadata", undefined, "read", "s"],
    ["GET /subjects/r/versions/1?format=resolved", undefined, "read", "s"],
    ["POST /subjects/s", "a", "read", "s"],
    ["POST /compatibility/subjects/s/versions", "a", "read", "s"],
    ["POST /compatibility/subjects/s/versions/1", "a", "read", "s"],
    ["POST /subjects/s/versions", "a", "register", "s"],
    ["POST /subjects/x/versions", refer("@s", "s"), "read", "s"],
    ["POST /subjects/x/versions", refer("@r", "r"), "read", "s"],
    ["POST /subjects/x/versions", refer("@absent", "absent"), "read", "absent"],
    ["POST /compatibility/subjects/x/versions", refer("@s", "s"), "read", "s"],
    ["PUT /mode/x", { mode: "IMPORT" }, "configure", null],
    ["DELETE /subjects/r", undefined, "delete", "r"],
    ["DELETE /subjects/r/versions/1", undefined, "delete", "r"],
    ...(["s", null] as const).flatMap((subject) =>
      ["config", "mode"].flatMap((name): [string, unknown, RegistryAction, string | null][] => [
        [`GET /${name}/${subject ?? ""}`, undefined, "read", subject],
        [`PUT /${name}/${subject ?? ""}`, { compatibility: "NONE", mode: "READONLY" }, "configure", subject],
        [`DELETE /${name}/${subject ?? ""}`, undefined, "configure", subject],
      ]),
    ),
  ])("%s %j needs %s on %s", async (line, body, action, subject) => {
    const stage = await play([...TWO_SUBJECTS, ["POST /subjects/r/versions", refer("@s", "s"), { id: 3 }]]);
    const written = stage.records.length;
    expect(await stage.ask(line, body, allBut(action, subject))).toBe(40301);
    expect(stage.records).toHaveLength(written);
    expect(await stage.ask(line, body)).not.toBe(40301);
  });

  test("lists omit entries that the client may not read", async () => {
    const stage = await play([
      ...TWO_SUBJECTS,
      [
        "POST /subjects/s/versions",
        { schema: "a", references: [{ name: "t", subject: "t/u", version: 1 }] },
        { id: 3 },
      ],
    ]);
    const steps: readonly Step[] = [
      ["GET /subjects?limit=1", ["t/u"]],
      ["GET /schemas", [{ subject: "t/u" }]],
      ["GET /schemas/ids/1", { schema: "a" }],
      ["GET /schemas/ids/1/subjects", ["t/u"]],
      ["GET /schemas/ids/1/versions", [{ subject: "t/u" }]],
      ["GET /subjects/t%2Fu/versions/1/referencedby", []],
    ];
    await play(steps, stage, allBut("read", "s"));
  });

  test("a producer may set the compatibility level that is already in effect, which stores no override", async () => {
    const steps: readonly Step[] = [
      ["PUT /config/s", { compatibility: "BACKWARD" }, { compatibility: "BACKWARD" }],
      ["PUT /config/s", { compatibility: "BACKWARD", normalize: true }, 40301],
      ["PUT /config/s", { compatibility: "NONE" }, 40301],
      ["PUT /config", { compatibility: "BACKWARD" }, 40301],
      ["GET /config/s", 40408],
    ];
    const stage = await play(steps, new RegistryStage(), (action) => action === "read" || action === "register");
    await play([["PUT /config/s", { compatibility: "BACKWARD" }, 40301]], stage, (action) => action === "read");
  });
});

test("a new version may reference a schema of another format if the latest version already does", async () => {
  const json = (schema: string) => ({ ...refer(schema, "s"), schemaType: "JSON" });
  await play([
    ["POST /subjects/s/versions", "a", { id: 1 }],
    ["POST /subjects/j/versions", json("b"), 42201],
    ["PUT /config", { validateNewSchemas: false }, {}],
    ["POST /subjects/j/versions", json("b"), { id: 2 }],
    ["DELETE /config", {}],
    ["POST /subjects/j/versions", json("b c?"), { id: 3 }],
  ]);
});
