/** `kontiki schemas`, and the section `schemas` of a cluster's file, against a registry in memory. */
import { describe, expect, test, vi } from "vitest";
import { RegistryClient } from "../../../src/client/schemas/registry-client.js";
import { exportSchemas, planSchemaChanges } from "../../../src/tools/apply/apply-and-export-schemas.js";
import { loadClusterFile, loadClusterFiles } from "../../../src/tools/cluster-file/load.js";
import type { SchemaEntry } from "../../../src/tools/cluster-file/schemas/desired-schemas.js";
import { yamlText } from "../../../src/tools/cluster-file/yaml.js";
import { addSchema, checkSchema, wantedSubjects } from "../../../src/tools/schemas/add.js";
import { deleteSchemas } from "../../../src/tools/schemas/delete.js";
import { listSubjects, showVersion } from "../../../src/tools/schemas/subjects.js";
import { expectFailure } from "../common/failures.js";
import { avro, folderWith, memoryRegistry, MONEY, ORDER, record, SHOP } from "./stage.js";

const wanted = (file: string, more: Partial<SchemaEntry> = {}) =>
  wantedSubjects({ subject: "orders-value", level: null, source: { file }, type: null, references: [], ...more });

describe("add and check", () => {
  test.each([
    ["avro/order.avsc", "shop.Money"],
    ["proto/shop/order.proto", "shop/money.proto"],
    ["json/order.json", "money.json"],
  ] as const)("%s includes its import, and is the same schema however it is saved", async (file, imported) => {
    const { registry, stage } = memoryRegistry();
    const added = await addSchema(registry, wanted(folderWith(SHOP)(file)));
    expect(added.data).toMatchObject({ version: 1, id: 2, added: true, imports: [{ subject: imported, id: 1 }] });
    const written = stage.records.length;
    for (const encoding of ["utf8", "utf16le"] as const) {
      const saved = Object.entries(SHOP).map(([name, text]) => {
        return [name, Buffer.from(`\ufeff${text.replaceAll("\n", "\r\n")}`, encoding)] as const;
      });
      const again = await addSchema(registry, wanted(folderWith(Object.fromEntries(saved))(file)));
      expect(again.text).toContain("this schema is already version 1 of orders-value, with id 2");
    }
    expect(stage.records).toHaveLength(written);
  });

  test.each([
    ["avro/order.avsc", "avro/amount.avsc", '"long"'],
    ["proto/shop/order.proto", "proto/shop/money.proto", "int64"],
    ["json/order.json", "json/money.json", '"integer"'],
  ] as const)(
    "an incompatible field in an import of %s is reported, and nothing changes",
    async (file, imported, type) => {
      const { registry, stage } = memoryRegistry();
      await addSchema(registry, wanted(folderWith(SHOP)(file)));
      const written = stage.records.length;
      const changed = SHOP[imported].replace(type, type.replace(/\w+/, "string"));
      const next = wanted(folderWith({ ...SHOP, [imported]: changed })(file));
      const checked = await checkSchema(registry, next);
      expect(checked).toMatchObject({ exitCode: 1, data: { compatible: false } });
      expect(checked.text).toMatch(/\(BACKWARD\):\n {2}it cannot read version 1: .*cents/);
      await expect(addSchema(registry, next)).rejects.toThrow(/cents[^]*nothing was changed/);
      expect(stage.records).toHaveLength(written);
    },
  );

  test("each compatibility level gives the same result as a registration in the registry", async () => {
    const shapes = [{}, { a: "int" }, { a: "long" }, { a: "int", b: "int" }].map((fields) => record("R", fields));
    const path = folderWith(Object.fromEntries(shapes.map((text, i) => [`${i}.avsc`, text])));
    const verdicts = new Set<boolean>();
    for (const level of ["BACKWARD", "FORWARD", "FULL", "BACKWARD_TRANSITIVE", "FORWARD_TRANSITIVE", "NONE"] as const)
      for (const history of [[0, 3], [3, 1], [2, 0], [1]])
        for (const [i, text] of shapes.entries()) {
          const { registry } = memoryRegistry();
          await registry.setLevel("orders-value", "NONE");
          for (const earlier of history) await registry.register("orders-value", avro(shapes[earlier] ?? ""));
          const { exitCode = 0 } = await checkSchema(registry, wanted(path(`${i}.avsc`), { level }));
          await registry.setLevel("orders-value", level);
          const isTaken = await registry.register("orders-value", avro(text)).then(Boolean, () => false);
          expect(exitCode === 0, `${level} ${history.join()} ${i}`).toBe(isTaken);
          verdicts.add(isTaken);
        }
    expect(verdicts.size).toBe(2);
  });

  test.each([
    [
      "a $ref to a neighbour's $id",
      { "a.json": '{"items":{"$ref":"https://shop.example/money"}}', "b.json": '{"$id":"https://shop.example/money"}' },
      ["https://shop.example/money"],
    ],
    [
      "a $ref to its own $id",
      { "a.json": '{"$id":"urn:a","items":{"$ref":"urn:a"}}', "b.json": '{"$id":"urn:a"}' },
      [],
    ],
    [
      "two types of one list",
      { "a.json": record("R", { a: "Money", b: "Tax" }), "b.avsc": `[${record("Tax", {})},${MONEY}]` },
      ["shop.Money"],
    ],
  ])("a schema with %s is added", async (_, files, subjects) => {
    const { data } = await addSchema(memoryRegistry().registry, wanted(folderWith(files)("a.json")));
    expect(data).toMatchObject({ added: true, imports: subjects.map((subject) => ({ subject })) });
  });

  test("invalid names are accepted if the registry accepts them, and a level reset removes no other setting", async () => {
    const { registry, stage } = memoryRegistry();
    const add = (type: string, more = {}) =>
      addSchema(registry, wanted(folderWith({ "a.avsc": record("pg-prod.R", { a: type }) })("a.avsc"), more));
    await expect(add("int")).rejects.toThrow("not a valid name");
    await stage.ask("PUT /config/orders-value", { compatibility: "FULL", validateNewSchemas: false });
    expect((await add("int")).data).toMatchObject({ version: 1 });
    await expect(add("int", { level: "default" })).rejects.toThrow(
      "would also remove the subject's validateNewSchemas",
    );
    await stage.ask("DELETE /config/orders-value");
    expect((await add("long")).data).toMatchObject({ version: 2 });
  });

  test("if a registry has different compatibility rules, its result takes precedence", async () => {
    const { registry } = memoryRegistry();
    await registry.register("orders-value", avro('"int"'));
    const refusal = { status: 200, body: '{"is_compatible":false,"messages":["a rule","{oldSchema: 1}"]}' };
    const strict = new RegistryClient({
      name: "another",
      call: async (call) => (call.target.startsWith("/compatibility") ? refusal : registry.transport.call(call)),
    });
    const checked = await checkSchema(strict, wanted(folderWith({ "a.avsc": '"long"' })("a.avsc")));
    expect(checked).toMatchObject({ exitCode: 1, text: expect.stringMatching(/:\n {2}a rule$/) as string });
  });

  test("an import that no file provides needs a reference, which must exist", async () => {
    const { registry } = memoryRegistry();
    const file = folderWith({ "order.json": ORDER })("order.json");
    const references = [{ name: "shop.Money", subject: "money", version: null }];
    await expect(addSchema(registry, wanted(file))).rejects.toThrow(
      /not valid Avro.*to import shop.Money, put its file/,
    );
    await expect(addSchema(registry, wanted(file, { references }))).rejects.toThrow("money, which does not exist");
    await registry.register("money", avro(MONEY));
    await addSchema(registry, wanted(file, { references }));
    expect((await showVersion(registry, "orders-value", 1, () => undefined)).data).toMatchObject({
      references: [{ ...references[0], version: 1 }],
    });
  });

  test("files that cannot be registered are rejected before any request to a registry", () => {
    const circle = { "a.proto": 'import "b.proto";', "b.proto": 'import "a.proto";' };
    const path = folderWith({ ...circle, "o.avsc": ORDER, "m1.avsc": MONEY, "m2.avsc": MONEY, "o.txt": "" });
    expect(() => wanted(path("a.proto"))).toThrow(/circular imports: .*a.proto -> .*b.proto -> .*a.proto$/);
    expect(() => wanted(path("o.avsc"))).toThrow("m1.avsc and m2.avsc define shop.Money");
    expect(() => wanted(path("o.txt"))).toThrow("specify its type");
    expect(() => wanted(path("none.avsc"))).toThrow(/file .* does not exist/);
  });
});

test("a deletion prompts, spares imported or new schemas, and is permanent only on request", async () => {
  const { registry } = memoryRegistry();
  await addSchema(registry, wanted(folderWith(SHOP)("avro/order.avsc"), { level: "NONE" }));
  expect((await listSubjects(registry)).text.split("\n")).toEqual([
    "SUBJECT       TYPE  VERSION  ID  COMPATIBILITY",
    "orders-value  AVRO        1   2  NONE",
    "shop.Money    AVRO        1   1  BACKWARD (default)",
  ]);
  const agreed = { version: null, permanent: false, dryRun: false, ask: () => Promise.resolve(true) };
  const remove = (more = {}, subject = "orders-value") => deleteSchemas(registry, subject, { ...agreed, ...more });
  await expect(remove({}, "orders")).rejects.toThrow("did you mean orders-value?");
  await expect(remove({}, "shop.Money")).rejects.toThrow("is imported by orders-value version 1");
  await expect(remove({ ask: () => Promise.resolve(false) })).rejects.toThrow("not confirmed");
  await expect(remove({ ask: () => registry.register("orders-value", avro('"int"')) })).rejects.toThrow(
    "in the meantime",
  );
  await remove({ dryRun: true, permanent: true });
  expect(await registry.versions("orders-value")).toEqual([1, 2]);
  await remove({ version: 2, permanent: true });
  await expect(registry.schemaById(3)).rejects.toThrow();
  await remove();
  expect((await remove()).text).toContain("already soft-deleted");
  await registry.schemaById(2);
  await remove({ permanent: true });
  await expect(registry.schemaById(2)).rejects.toThrow();
});

test("a permanent deletion spares a version that was added and soft-deleted during the confirmation", async () => {
  const { registry } = memoryRegistry();
  await registry.register("s", avro('"int"'));
  const ask = async () => {
    await registry.register("s", avro('"long"'));
    await registry.deleteVersion("s", 2, { permanent: false });
    return true;
  };
  const options = { version: null, permanent: true, dryRun: false, ask };
  await expect(deleteSchemas(registry, "s", { ...options, version: 2 })).rejects.toThrow("no version 2");
  await expect(deleteSchemas(registry, "s", options)).rejects.toThrow("a new version was added");
  expect(await registry.versions("s")).toEqual([1]);
  expect(await registry.versions("s", { deleted: true })).toEqual([1, 2]);
});

test("a permanent deletion that fails after the soft one says so, and keeps the schema readable", async () => {
  const { registry, stage } = memoryRegistry();
  await registry.register("s", avro('"int"'));
  const deleteSubject = registry.deleteSubject.bind(registry);
  vi.spyOn(registry, "deleteSubject").mockImplementationOnce((...args) =>
    deleteSubject(...args).finally(() => stage.call("PUT /mode", { mode: "READONLY" })),
  );
  const options = { version: null, permanent: true, dryRun: false, ask: () => Promise.resolve(true) };
  await expectFailure(deleteSchemas(registry, "s", options), "but the permanent deletion failed");
  await expect(registry.versions("s")).rejects.toThrow();
  expect(await registry.schemaById(1)).toMatchObject({ text: '"int"' });
  await stage.call("PUT /mode", { mode: "READWRITE" });
  await deleteSchemas(registry, "s", options);
  await expect(registry.schemaById(1)).rejects.toThrow();
});

describe("schemas in a cluster's file", () => {
  const FILE = `schemas:
  a-value: avro/order.avsc
  p-value: {file: proto/shop/order.proto, compatibility: full}
  j-value: json/order.json
  b-value: {type: avro, schema: '["null", "shop.Money"]', references: [{name: shop.Money, subject: shop.Money}]}
  c-value: {compatibility: NONE}
`;
  async function apply(registry: RegistryClient, path: string) {
    const loaded = loadClusterFiles([path]);
    expect(loaded.problems).toEqual([]);
    const plan = await planSchemaChanges(registry, loaded.subjects);
    expect([...plan.problems, ...(await plan.carryOut()).problems]).toEqual([]);
    return plan.changes.map(({ kind, name }) => `${kind} ${name}`);
  }

  test("are applied once, and their export makes the same registry elsewhere", async () => {
    const { registry } = memoryRegistry();
    const path = folderWith({ ...SHOP, "cluster.yaml": FILE })("cluster.yaml");
    expect(await apply(registry, path)).toHaveLength(9);
    expect(await apply(registry, path)).toEqual([]);
    const doc = " ü 😀\t'\n\u00a0 # ".repeat(5_000);
    await registry.register("large", avro(JSON.stringify({ type: "fixed", name: "F", size: 1, doc })));
    const schemas = await exportSchemas(registry);
    const exported = folderWith({ "cluster.yaml": yamlText({ schemas }) })("cluster.yaml");
    expect(await apply(registry, exported)).toEqual([]);
    const other = memoryRegistry().registry;
    await apply(other, exported);
    expect(await exportSchemas(other)).toEqual(schemas);
  });

  test("are exported with a warning if they have rules", async () => {
    const [{ registry, stage }, notes] = [memoryRegistry(), new Array<string>()];
    const ruleSet = { domainRules: [{ name: "hide", type: "ENCRYPT" }] };
    await stage.ask("POST /subjects/cards-value/versions", { schema: '"string"', ruleSet });
    await exportSchemas(registry, (text) => notes.push(text));
    expect(notes).toEqual([expect.stringMatching(/rules of cards-value are not exported/)]);
  });

  test("that end with .json are not read as cluster files in a directory", () => {
    const files = { "order.json": SHOP["json/order.json"], "money.json": SHOP["json/money.json"], "x.avsc": MONEY };
    const loaded = loadClusterFiles([folderWith({ ...files, "shop.yaml": "schemas: {o-value: order.json}" })("")]);
    expect(loaded).toMatchObject({ problems: [], unread: [], subjects: [{ subject: "money.json" }, { line: 1 }] });
  });

  test("are rejected with their line for an incompatibility, a mode, or a cluster without a registry", async () => {
    const { registry, stage } = memoryRegistry();
    await registry.register("a", avro('"string"'));
    await stage.call("PUT /mode/b", { mode: "READONLY" });
    const path = folderWith({ "f.yaml": "schemas:\n  a: i.avsc\n  b: i.avsc\n", "i.avsc": '"int"' });
    const { subjects } = loadClusterFile(path("f.yaml"));
    const problemsAt = async (at: RegistryClient) =>
      (await planSchemaChanges(at, subjects)).problems.map(({ line, message }) => `${line} ${message}`).join("\n");
    expect(await problemsAt(registry)).toMatch(/^2 subject a: .*breaks BACKWARD.*\n3 subject b: .*READONLY mode$/);
    const none = new RegistryClient({ name: "none", call: () => Promise.resolve(null) });
    expect(await problemsAt(none)).toMatch(/^2 schemas: .*kontiki.schemas.listener/);
  });

  test.each([
    ["a: {}", "file is missing"],
    ["a: {file: x.avsc, compatibility: backwards}", "must be one of NONE, BACKWARD"],
    ["a: {schema: '\"int\"'}", "requires a type"],
    ["a: {type: avro, schema: {type: int}}", "put it in single quotes"],
    ["a: {file: x.avsc, references: [{name: m, subject: m, version: 0}]}", "positive integer"],
    ["a: {compatibility: FULL}\n---\nschemas:\n  a: {compatibility: NONE}", "use the same value in both"],
  ])("have their mistakes reported: %s", (entry, message) => {
    const { problems } = loadClusterFile("f.yaml", { bytes: Buffer.from(`schemas:\n  ${entry}`) });
    expect(problems.map((problem) => problem.message)).toEqual([expect.stringContaining(message)]);
  });
});

test("a subject whose schema is not served because it lacks an encryption rule is still listed", async () => {
  const { registry, stage } = memoryRegistry();
  await registry.register("cards-value", avro('"string"'));
  const overrideRuleSet = { encodingRules: [{ name: "hide", type: "ENCRYPT_PAYLOAD" }] };
  stage.append({ keytype: "CONFIG", subject: null, magic: 0 }, { overrideRuleSet });
  await expect(registry.version("cards-value", "latest")).rejects.toThrow("lacks its encryption rule");
  expect((await listSubjects(registry)).text).toContain("cards-value");
});

test("an option import of edition 2024 is read from its file", () => {
  const path = folderWith({ "a.proto": 'edition = "2024"; import option "b.proto";', "b.proto": 'edition = "2024";' });
  expect(wanted(path("a.proto")).map(({ subject }) => subject)).toEqual(["b.proto", "orders-value"]);
});
