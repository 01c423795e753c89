/** Schema registry subjects, and records decoded with their schemas. */
import { expect, test } from "vitest";
import { link, row, rowsOf, SOON, textOf } from "./seen.js";
import { logIn, type Stage } from "./stage.js";

const LONG = "9007199254740993";
const ODD_NAME = "<img src=x>/a b?";
const CUSTOMER = '{"type":"record","name":"Customer","fields":[{"name":"name","type":"string"}]}';
const REFERENCES = [{ name: "Customer", subject: ODD_NAME, version: 1 }];
const FIELDS = '{"name":"serial","type":"long"},{"name":"customer","type":"Customer"}';
const crate = (more: string) => `{"type":"record","name":"Crate","fields":[${FIELDS}${more}]}`;

export function schemaTests(stage: Stage): void {
  const register = async (subject: string, schema: string, references: readonly object[] = []) => {
    const response = await fetch(`${stage.registry}/subjects/${encodeURIComponent(subject)}/versions`, {
      method: "POST",
      headers: { "content-type": "application/json", authorization: `Basic ${btoa("admin:admin-secret")}` },
      body: JSON.stringify({ schema, references }),
    });
    const body = await response.text();
    expect(response.status, body).toBe(200);
    return (JSON.parse(body) as { id: number }).id;
  };
  const framed = (id: number, hex: string) => Buffer.from(`00${id.toString(16).padStart(8, "0")}${hex}`, "hex");
  let id = 0;

  test("an empty or disabled registry shows what to do next", async () => {
    const page = await stage.open("#/schemas");
    await textOf(page.locator(".empty")).toMatch(/No subjects[^]*kontiki schemas add/);
    await page.route("**/api/subjects*", (route) => route.fulfill({ json: { subjects: null } }));
    await page.reload();
    await textOf(page.locator(".empty")).toMatch(/registry is off[^]*kontiki\.schemas\.listener/);
    await stage.checkAccess(page);
  });

  test("subjects are searched, and the diff of two versions labels added and removed lines", async () => {
    await register(ODD_NAME, CUSTOMER);
    id = await register("crates-value", crate(',{"name":"gone","type":"null"}'), REFERENCES);
    const newer = await register("crates-value", crate(`,{"name":"n","type":"long","default":${LONG}}`), REFERENCES);
    const page = await stage.open("#/schemas");
    await rowsOf(page, "Subjects").toEqual([row(ODD_NAME), ["crates-value", "Avro", "2", String(newer)]]);
    await stage.checkAccess(page);
    await page.keyboard.type("/CRAT");
    await rowsOf(page, "Subjects").toHaveLength(1);
    await link(page, "crates-value").click();
    await textOf(page.locator(".facts dd")).toBe(`Avro\n${newer}\nBACKWARD, the default`);
    await page.getByLabel("Compare with").selectOption("1");
    await textOf(page.locator(".listing :is(.added, .removed)")).toMatch(
      new RegExp(`^removed:\\s+{"name": "gone", "type": "null"}\\nadded:\\s+{"name": "n", .* ${LONG}}$`),
    );
    await stage.checkAccess(page);
    await link(page, ODD_NAME).click();
    await textOf(page.getByRole("list", { name: "Schema" })).toContain('{"name": "name", "type": "string"}');
    await page.goto(`${stage.url()}/#/schemas/crates-value?version=9`);
    await textOf(page.getByRole("alert")).toMatch(/9 not found/);
  });

  test("records are shown and searched through their schema, with all digits, and their bytes can be seen", async () => {
    const keyId = await register("crates-key", '"string"');
    await stage.admin.createTopics({ topics: [{ topic: "crates", numPartitions: 1 }] });
    const messages = [
      { key: framed(keyId, "026b"), value: framed(id, "8280808080808020" + "04426f") },
      { key: framed(keyId, "026c"), value: framed(id, "02" + "04416c") },
      { value: framed(id, "02" + "7e41") },
    ];
    await stage.producer.send({ topic: "crates", messages });
    const json = `{"serial":${LONG},"customer":{"name":"Bo"},"gone":null}`;
    const page = await stage.open(`#/topics/crates/records?text=${LONG}`);
    const values = () => expect.poll(() => page.locator(".record-value").allTextContents(), SOON);
    await values().toEqual([`value schema ${id} ${json}`]);
    await page.goto(`${stage.url()}/#/topics/crates/records?key=l`);
    await values().toEqual([expect.stringContaining('"Al"')]);
    const where = `key == "k" && value.serial == ${LONG}`;
    await page.goto(`${stage.url()}/#/topics/crates/records?where=${encodeURIComponent(where)}&columns=value.serial`);
    await textOf(page.locator(".record-field > bdi")).toBe(LONG);
    const consume = ["consume", "crates", "--no-follow", "--format", "%o", "--where"];
    expect(await stage.command(...consume, where)).toBe("0");
    // The last record cannot be decoded, so it might match.
    expect(await stage.cluster.command(...consume, "value.serial == 1")).toMatchObject({ code: 1, stdout: "1" });

    await page.goto(`${stage.url()}/#/topics/crates/records`);
    await values().toHaveLength(3);
    for (const at of [0, 2]) await page.locator(".records summary").nth(at).click();
    await textOf(page.locator(".record-details .notice")).toMatch(/^Shown as bytes: the data does not match schema/);
    const value = page.getByRole("group", { name: "Value" }).last();
    await textOf(value).toMatch(new RegExp(`Avro, schema ${id}\\s+crates-value, version 1[^]*"serial": ${LONG},`));
    await stage.checkAccess(page);
    await value.getByRole("button", { name: "Hex" }).click();
    await textOf(value.locator("pre")).toContain("82 80 80");
  });

  test("a user cannot see schemas of other topics, even after another user has read them", async () => {
    await stage.admin.createTopics({ topics: [{ topic: "copies", numPartitions: 1 }] });
    await stage.producer.send({ topic: "copies", messages: [{ value: framed(id, "02" + "04416c") }] });
    await stage.command("acls", "add", "--allow", "alice", "--consumer", "--topic", "copies", "--group", "copies");
    await register("copies-key", '"int"');
    await textOf((await stage.open("#/topics/copies/records")).locator(".record-value")).toContain("serial");
    const page = await stage.visit("#/topics/copies/records");
    await logIn(page, "alice");
    await textOf(page.locator(".record-value")).toContain("41 6c");
    await link(page, "Schemas").click();
    await rowsOf(page, "Subjects").toEqual([row("copies-key")]);
    await page.goto(`${stage.url()}/#/schemas/crates-value`);
    await textOf(page.getByRole("alert")).toMatch(/crates/);
    expect(await page.content()).not.toContain("serial");
  });

  test("a huge schema is only partly rendered", async () => {
    const wide = (type: string) => {
      const fields = Array.from({ length: 10_000 }, (_, i) => ({ name: `f${i}`, type }));
      return JSON.stringify({ type: "record", name: "Wide", fields });
    };
    for (const type of ["int", "long"]) await register("wide-value", wide(type));
    const page = await stage.open("#/schemas/wide-value?against=1");
    await textOf(page.locator("main [role=status]")).toMatch(
      /10,000 lines added[^]*The versions differ too much[^]*too long/,
    );
    expect(await page.locator(".listing li").count()).toBe(2_000);
  });
}
