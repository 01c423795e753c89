import { describe, expect, test } from "vitest";
import { RegistryStage } from "./stage.js";

const key = (subject: string, version: number) => ({ keytype: "SCHEMA", subject, version, magic: 1 });

function stored(stage: RegistryStage, subject: string, version: number, id: number, schema: string, more = {}): void {
  stage.append(key(subject, version), { subject, version, id, schema, deleted: false, ...more });
}

function compacted(stage: RegistryStage): RegistryStage {
  stage.compact();
  stage.reload();
  return stage;
}

describe("the records of _schemas", () => {
  test("are written in Confluent's format", async () => {
    const stage = new RegistryStage();
    await stage.ask("POST /subjects/r/versions", { schema: "a", schemaType: "JSON" });
    await stage.ask("POST /subjects/s/versions", {
      schema: "@r",
      schemaType: "JSON",
      references: [{ version: 1, subject: "r", name: "r" }],
    });
    await stage.ask("PUT /config", { compatibility: "FULL" });
    await stage.ask("PUT /mode/s", { mode: "READWRITE" });
    await stage.ask("DELETE /subjects/s");
    await stage.ask("DELETE /subjects/s?permanent=true");
    expect(stage.records.map(({ key, value }) => `${key} ${value}`)).toEqual([
      '{"keytype":"NOOP","subject":"__kontiki_highest_id","magic":0} {"highestId":1}',
      '{"keytype":"SCHEMA","subject":"r","version":1,"magic":1} {"subject":"r","version":1,"id":1,"schemaType":"JSON","schema":"a","deleted":false}',
      '{"keytype":"NOOP","subject":"__kontiki_highest_id","magic":0} {"highestId":2}',
      '{"keytype":"SCHEMA","subject":"s","version":1,"magic":1} {"subject":"s","version":1,"id":2,"schemaType":"JSON","references":[{"name":"r","subject":"r","version":1}],"schema":"@r","deleted":false}',
      '{"keytype":"CONFIG","subject":null,"magic":0} {"compatibilityLevel":"FULL"}',
      '{"keytype":"MODE","subject":"s","magic":0} {"subject":"s","mode":"READWRITE"}',
      '{"keytype":"DELETE_SUBJECT","subject":"s","magic":0} {"subject":"s","version":1}',
      '{"keytype":"SCHEMA","subject":"s","version":1,"magic":1} null',
      '{"keytype":"MODE","subject":"s","magic":0} null',
    ]);
  });

  test("are replayed without a parser, and unsupported records are skipped", async () => {
    const stage = new RegistryStage();
    stored(stage, "s", 1, 7, "( not a schema");
    for (const keytype of ["NOOP", "CONTEXT", "ASSOC", "LATER"]) stage.append({ keytype, magic: 0 }, {});
    stage.append({ keytype: "DELETE_SUBJECT", subject: "s", magic: 0 }, null);
    expect(stage.warnings).toEqual([]);

    stage.append("no JSON", "{}");
    stage.append(key("s", 1), "no JSON");
    stage.append(key("s", 1), { id: "8" });
    stage.append(key("s", 1), `{"id":8,"schema":"a","metadata":{"a":${"[".repeat(50_000)}${"]".repeat(50_000)}}}`);
    stored(stage, ":.other:s", 1, 9, "b");
    stored(stage, "t", 1, 7, "c");
    expect(stage.warnings).toHaveLength(6);
    expect(await stage.ask("GET /schemas")).toMatchObject([{ subject: "s", id: 7, schema: "( not a schema" }]);
    expect(stage.threads.started).toBe(0);
  });

  test("keep the fields that only another registry knows", async () => {
    const stage = new RegistryStage();
    stored(stage, "s", 1, 1, "a", { ts: 5, schemaTags: [{ a: 1 }] });
    stored(stage, "s", 2, 2, "a b?");
    stage.append(
      { keytype: "CONFIG", subject: "s", magic: 0 },
      { subject: "s", compatibilityLevel: "FULL", alias: "t" },
    );
    await stage.ask("DELETE /subjects/s/versions/1");
    await stage.ask("PUT /config/s", { compatibility: "NONE" });
    expect(stage.records.slice(-2).map(({ value }) => JSON.parse(value ?? "") as unknown)).toEqual([
      { subject: "s", version: 1, id: 1, schema: "a", deleted: true, ts: 5, schemaTags: [{ a: 1 }] },
      { subject: "s", compatibilityLevel: "NONE", alias: "t" },
    ]);
  });

  test("keep the GUID that another registry assigned, even after its version is deleted", async () => {
    const [stage, guid] = [new RegistryStage(), "01010101-0101-0101-0101-010101010101"];
    stored(stage, "s", 1, 4, "a", { md5: Buffer.alloc(16, 1).toString("base64") });
    expect(await stage.ask("POST /subjects/t/versions", "a")).toMatchObject({ id: 4, guid });
    await stage.ask("DELETE /subjects/s");
    await stage.ask("DELETE /subjects/s?permanent=true");
    expect(await compacted(stage).ask(`GET /schemas/guids/${guid}`)).toMatchObject({ guid, schema: "a" });
  });

  test("a schema with different formatting is found, and is reformatted only once", async () => {
    const stage = new RegistryStage();
    stored(stage, "s", 1, 1, "a\n  B");
    stored(stage, "s", 2, 2, "(");
    expect(await stage.ask("POST /subjects/s", "a B")).toMatchObject({ id: 1, schema: "a\n  B" });
    const { jobs } = stage.threads;
    expect(await stage.ask("POST /subjects/s/versions", "a B")).toMatchObject({ id: 1 });
    expect(stage.threads.jobs).toBe(jobs);
  });

  test("an unparsable version fails the compatibility check, unless the level is NONE", async () => {
    const stage = new RegistryStage();
    stored(stage, "s", 1, 1, "(");
    expect(JSON.stringify(await stage.call("POST /subjects/s/versions", "a"))).toMatch(
      /409.*cannot be compared: bad field/,
    );
    await stage.ask("PUT /config/s", { compatibility: "NONE" });
    expect(await stage.ask("POST /subjects/s/versions", "a")).toMatchObject({ id: 2 });
  });

  test("compaction does not resurrect an id that another registry assigned", async () => {
    const stage = new RegistryStage();
    stored(stage, "s", 1, 50, "a", { deleted: true });
    await stage.ask("DELETE /subjects/s?permanent=true");
    expect(await compacted(stage).ask("POST /subjects/s/versions", "b")).toMatchObject({ id: 51 });
  });

  test("compaction does not resurrect a version whose key was encoded differently", async () => {
    const stage = new RegistryStage();
    stage.append({ subject: "s", version: 1, magic: 0, keytype: "SCHEMA" }, { id: 1, schema: "a" });
    await stage.ask("DELETE /subjects/s/versions/1");
    expect(await compacted(stage).ask("DELETE /subjects/s/versions/1?permanent=true")).toBe(1);
    expect(await compacted(stage).ask("GET /subjects?deleted=true")).toEqual([]);
  });

  test("compaction does not resurrect entries that another registry has cleared", async () => {
    const stage = new RegistryStage();
    for (const version of [1, 2]) stored(stage, "s", version, version, `a${version}`);
    stored(stage, "t", 1, 3, "b");
    stage.append({ keytype: "DELETE_SUBJECT", subject: "s", magic: 0 }, { subject: "s", version: 2 });
    stage.append({ keytype: "CLEAR_SUBJECT", subject: null, magic: 0 }, { subject: null });
    expect(await stage.ask("GET /subjects?deleted=true")).toEqual(["t"]);
    expect(await stage.ask("POST /subjects/s/versions", "c")).toMatchObject({ id: 4, version: 1 });
    await stage.ask("DELETE /subjects/s");
    expect(await compacted(stage).ask("GET /subjects/s/versions?deleted=true")).toEqual([1]);
  });
});
