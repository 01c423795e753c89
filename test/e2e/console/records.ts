/** Records and changes, in the browser. */
import { readFile } from "node:fs/promises";
import {
  AclOperationTypes,
  AclPermissionTypes,
  AclResourceTypes,
  CompressionTypes,
  type Message,
  ResourcePatternTypes,
} from "kafkajs";
import type { Locator, Page } from "playwright-core";
import { expect, test } from "vitest";
import { startConsole } from "../../console/server/serve.js";
import { logIn, type Stage } from "./stage.js";

const MARKUP = `<script>alert(1)</script><img src=x onerror=alert(2)><svg onload=alert(3)></svg>`;
const PATIENT = { timeout: 30_000 };

const button = (within: Page | Locator, name: string) => within.getByRole("button", { name, exact: true });
const rowsOf = (page: Page) => page.locator(".records summary");
const valuesOf = async (page: Page) =>
  (await page.locator(".record-value").allTextContents()).map((text) => text.replace(/^value /, ""));

async function downloaded(page: Page, trigger: Locator): Promise<Buffer> {
  const [download] = await Promise.all([page.waitForEvent("download"), trigger.click()]);
  return readFile(await download.path());
}

export function recordsTests(stage: Stage): void {
  const send = (topic: string, messages: Message[]) =>
    stage.producer.send({ topic, messages, compression: CompressionTypes.GZIP });
  const create = async (topic: string, numPartitions: number, messages: Message[]) => {
    await stage.admin.createTopics({ topics: [{ topic, numPartitions, replicationFactor: 1 }] });
    await send(topic, messages);
  };

  test("markup in a record is shown as text, binary data as bytes, and the download is complete", async () => {
    const binary = Buffer.from([0, 0, 0, 0, 7, 0xff, 0xfe, 0x41, 0x42]);
    await create("contents", 1, [
      { key: "large", value: "x".repeat(300_000) },
      { key: "gone", value: null },
      { key: "bytes", value: binary },
      { key: "a\u202eb", value: `{"id":12345678901234567890,"id":"${MARKUP}"}` },
      { key: MARKUP, value: MARKUP, headers: { [MARKUP]: [MARKUP, "again"] } },
    ]);
    const page = await stage.open("#/topics/contents/records");
    await rowsOf(page).nth(4).waitFor();
    for (const row of await rowsOf(page).all()) await row.press("Enter");
    const details = page.locator(".record-details");
    await details.nth(4).waitFor();

    expect(await details.nth(0).locator("pre, .record-headers dt, .record-headers dd").allTextContents()).toEqual([
      MARKUP,
      MARKUP,
      MARKUP,
      MARKUP,
      MARKUP,
      "again",
    ]);
    expect(await details.nth(1).locator("pre").allTextContents()).toEqual([
      "aU+202Eb",
      `{\n  "id": 12345678901234567890,\n  "id": "${MARKUP}"\n}`,
    ]);
    expect(await page.locator(".records :is(script, img, svg)").count()).toBe(0);
    expect(await details.nth(2).textContent()).toMatch(/gzip.*9 B, begins like schema 7 .*00 00 00 00 07 ff fe 41 42/);
    expect(await details.nth(3).textContent()).toContain("a tombstone");
    expect(await details.nth(4).textContent()).toContain("only its beginning is shown");
    await stage.checkAccess(page);

    expect(await downloaded(page, button(details.nth(4), "Save the value"))).toHaveLength(300_000);
    const lines = (await downloaded(page, button(page, "Download 5 records"))).toString();
    expect(lines).toBe(await stage.command("consume", "contents", "--json", "--no-decode", "--no-follow"));
  });

  test("Latin-1 and FIX are shown as text, bytes can be shown as a number, and large JSON is formatted", async () => {
    const long = Buffer.from("0020000000000001", "hex");
    const items = Array.from({ length: 19_000 }, (_, id) => ({ id, name: `item ${id}`, ok: true }));
    await create("forms", 1, [
      { value: JSON.stringify(items) },
      { value: "8=FIX.4.4\x019=5\x0135=0\x01" },
      { key: long, value: Buffer.from("Grüße aus Köln", "latin1"), headers: { tries: Buffer.from([0, 3]) } },
    ]);
    const page = await stage.open("#/topics/forms/records");
    await rowsOf(page).nth(2).waitFor();
    await rowsOf(page).nth(2).click();
    expect((await valuesOf(page)).slice(0, 2)).toEqual(["Grüße aus Köln", "8=FIX.4.4U+00019=5U+000135=0U+0001"]);
    await page.locator(".json-block", { hasText: '"name": "item 18999",' }).waitFor({ state: "attached" });
    await rowsOf(page).nth(2).click();

    await rowsOf(page).first().click();
    const as = async (part: string, form: string) => {
      const group = page.getByRole("group", { name: part, exact: true });
      await button(group, form).click();
      return group.locator("pre, dd").textContent();
    };
    expect(await page.locator(".record-key").first().textContent()).toBe("key 9007199254740993 int64");
    expect([await as("Key", "Text"), await as("Key", "Number"), await as("Value", "Hex")]).toEqual([
      expect.stringMatching(/^U\+0000 U\+0000/),
      "int64    9007199254740993",
      expect.stringContaining("47 72 fc df 65"),
    ]);
    expect([await as("Headers", "Number"), await as("Headers", "Hex")]).toEqual(["int16 3", "00 03"]);

    await page.goto(`${stage.url()}/#/topics/forms/records?key=9007199254740993&text=KÖLN`);
    await expect.poll(() => valuesOf(page), PATIENT).toEqual(["Grüße aus Köln"]);
  });

  test("the last record of a key is found in any partition, paging works, and new records appear", async () => {
    const startMs = Date.now() - 60_000;
    const messages = Array.from({ length: 120 }, (_, i) => {
      return {
        key: i === 4 || i === 11 ? "paris" : "rome",
        value: `${i}`,
        partition: i % 3,
        timestamp: `${startMs + i}`,
      };
    });
    await create("cities", 3, messages);
    const page = await stage.open("#/topics/cities/records");
    const first = expect.poll(async () => (await valuesOf(page))[0], PATIENT);
    await first.toBe("119");
    await button(page, "Next page").click();
    await first.toBe("69");
    await button(page, "Newer").click();
    await first.toBe("119");

    await page.getByLabel("Key", { exact: true }).fill("paris");
    await page.keyboard.press("Enter");
    await page
      .getByText(/The last record with key paris is in partition 2 at offset 3, .* also in partition 1/)
      .waitFor();
    expect(page.url()).toMatch(/#\/topics\/cities\/records\?key=paris$/);

    await button(page, "Follow live").click();
    await send("cities", [
      { key: "rome", value: "other" },
      { key: "paris", value: "new" },
    ]);
    await expect.poll(() => valuesOf(page), PATIENT).toEqual(["new", "11", "4"]);
    await button(page, "Pause").click();
    await send(
      "cities",
      Array.from({ length: 130 }, () => ({ key: "paris", value: "flood" })),
    );
    await page.getByText("Paused: 3 records").waitFor();
    await button(page, "Resume").click();
    await page.getByText("Skipped 30 offsets here").waitFor();
  });

  test("the records page and the CLI accept the same filter, and the URL stores the filter and the columns", async () => {
    const event = (id: number, status: string): Message => ({
      key: `order-${id}`,
      headers: { "trace-id": `t${id}` },
      value: `{"specversion":"1.0","source":"/shop","type":"order.${status.toLowerCase()}","data":{"status":"${status}","id":900719925474099${id}}}`,
    });
    await create("cloud-events", 1, [
      event(2, "FAILED"),
      event(3, "FAILED"),
      event(4, "PAID"),
      { key: "gone", value: null },
      { value: "text" },
    ]);
    const where = 'value.data.status == "FAILED" && value.data.id > 9007199254740992';
    const page = await stage.open("#/topics/cloud-events/records");
    const cells = () => expect.poll(() => page.locator(".record-field > bdi").allTextContents(), PATIENT);
    const filter = async (text: string) => {
      await page.getByLabel("Filter", { exact: true }).fill(text);
      await page.keyboard.press("Enter");
    };
    await cells().toContain("order.paid");
    await filter(where);
    await cells().toEqual(["order.failed", '{"status":"FAILED","id":9007199254740993}']);
    await button(page, "Columns").click();
    const visibleRows = await page.evaluate<number>(`
      parseFloat(getComputedStyle(document.querySelector(".record-choices")).maxHeight) /
        document.querySelector(".record-choices label").getBoundingClientRect().height`);
    expect(visibleRows % 1, "a long list of fields ends in half a row").toBeCloseTo(0.5, 1);
    for (const path of ["value.type", "value.data", "value.data.id", 'headers["trace-id"]'])
      await page.getByLabel(path, { exact: true }).click();
    await stage.checkAccess(page);
    await page.reload();
    await cells().toEqual(["9007199254740993", "t3"]);
    expect((await downloaded(page, button(page, "Download 1 record"))).toString()).toBe(
      await stage.command("consume", "cloud-events", "--json", "--max", "1", "--where", where),
    );

    await filter("value.dtaa.id > 1");
    await page.getByText("value.dtaa could not be evaluated for any record").waitFor();
    await filter("value.type = 1");
    await page.getByText(/at position 12[^]*Example/).waitFor();
    await page.goBack();
    await page.goBack();
    await cells().toEqual(["9007199254740993", "t3"]);
    await button(page, "Follow live").click();
    await send("cloud-events", [event(5, "PAID"), event(6, "FAILED")]);
    await cells().toEqual(["9007199254740996", "t6", "9007199254740993", "t3"]);
  });

  test("list and filter use one labelled time zone, filter errors are counted, and short columns fit", async () => {
    const order = { status: "FAILED", total: 105.5, city: "Berlin", paid: false, note: "call first ".repeat(9) };
    const timestamp = String(Date.parse("2026-07-01T10:00:00Z"));
    const values = [JSON.stringify({ ...order, customer: "ada@example.com" }), "{oops", "{oops"];
    await create(
      "zoned",
      1,
      values.map((value) => ({ key: "order-1", value, timestamp })),
    );
    const columns = ["key", ...[...Object.keys(order), "customer"].map((name) => `value.${name}`)].join();
    const options = { timezoneId: "Europe/Berlin", viewport: { width: 1_280, height: 800 } };
    const page = await stage.open(`#/topics/zoned/records?columns=${columns}`, options);
    await page.getByText("Times in Europe/Berlin").waitFor();
    const listed = await page.locator(".record-time").first().textContent();
    expect(listed).toContain("2026-07-01 12:00:00");
    await page.getByLabel("Filter", { exact: true }).fill(`timestamp == "${listed}" && value.total > 100`);
    await page.keyboard.press("Enter");
    await page.getByText("value.total could not be evaluated for 2 records").waitFor();
    await expect.poll(() => rowsOf(page).count(), PATIENT).toBe(1);
    const truncated = await page.evaluate<string[]>(`[...document.querySelectorAll(".record-line > .mono")]
      .filter((cell) => cell.scrollWidth > cell.clientWidth).map((cell) => cell.textContent)`);
    expect(truncated).toEqual([expect.stringContaining(order.note)]);
    await button(page, "Syntax").click();
    await page.getByText("key.matches(").waitFor();
    await stage.checkAccess(page);
    await button(page, "Syntax").click();
    await button(page, "Clear").click();
    await page.setViewportSize({ width: 390, height: 844 });
    await expect.poll(() => rowsOf(page).count(), PATIENT).toBe(3);
    expect((await rowsOf(page).first().boundingBox())?.y, "the first record on a phone").toBeLessThan(620);
  });

  test("a long search shows its progress, and can be stopped and resumed", async () => {
    await create(
      "haystack",
      1,
      ["needle", "hay", "needle", "hay"].map((value) => ({ value })),
    );
    const page = await stage.open("#/topics/haystack/records");
    await rowsOf(page).first().waitFor();
    let steps = 0;
    // Simulates a large topic: the first request returns a partial result, and the second never completes.
    await page.route("**/api/records", async (route) => {
      if (++steps === 2) return;
      await route.continue({ postData: { ...(route.request().postDataJSON() as object), most: steps === 1 ? 1 : 50 } });
    });
    await page.getByLabel("Text", { exact: true }).fill("NEEDLE");
    await page.keyboard.press("Enter");
    await page.getByText("searched 2 of 4 offsets").waitFor();
    await expect.poll(() => steps, PATIENT).toBe(2);
    await button(page, "Stop").click();
    await button(page, "Continue").click();
    await page.getByText("searched 4 of 4 offsets").waitFor();
    expect(await valuesOf(page)).toEqual(["needle", "needle"]);
  });

  test("a user who may describe a topic but not read it sees a permission error", async () => {
    await create("sealed", 1, [{ value: "secret" }]);
    const rule = {
      ...{
        resourceType: AclResourceTypes.TOPIC,
        resourceName: "sealed",
        resourcePatternType: ResourcePatternTypes.LITERAL,
      },
      ...{
        principal: "User:alice",
        host: "*",
        operation: AclOperationTypes.DESCRIBE,
        permissionType: AclPermissionTypes.ALLOW,
      },
    };
    await stage.admin.createAcls({ acl: [rule] });
    const page = await stage.visit("#/topics/sealed/records");
    await logIn(page, "alice");
    await page.getByText("you are authorized to describe topic sealed, but not to read its records").waitFor();
    const whole = await page.evaluate(
      `fetch("api/record?topic=sealed&partition=0&offset=0").then(({ status }) => status)`,
    );
    expect(whole).toBe(403);
    await stage.admin.deleteAcls({ filters: [rule] });
  });

  test("a topic is created, a group reset and a partition moved, each after its preview", async () => {
    const page = await stage.open("#/topics");
    const dialog = page.getByRole("dialog");
    const previewed = async (command: string) => {
      await button(dialog, "Preview").click();
      await dialog.getByText(command).waitFor();
    };
    await button(page, "Create topic").click();
    await dialog.waitFor();
    await page.keyboard.type("made"); // the first field has the focus
    await dialog.getByLabel("Replicas").fill("1");
    await dialog.getByLabel("Partitions").fill("1");
    await previewed("kontiki topics create made --partitions 1 --replicas 1");
    await stage.checkAccess(page);
    expect(await stage.admin.listTopics()).not.toContain("made");
    await button(dialog, "Create").click();
    await page.getByRole("heading", { name: "made", level: 1 }).waitFor();

    await send("made", [{ value: "a" }, { value: "b" }]);
    const offset = async () => (await stage.admin.fetchOffsets({ groupId: "makers" }))[0]?.partitions[0]?.offset;
    await stage.command("groups", "reset", "makers", "--topic", "made", "--to", "latest", "--yes");
    await page.goto(`${stage.url()}/#/groups/makers`);
    await button(page, "Reset offsets").click();
    await previewed("kontiki groups reset makers --to earliest");
    expect(await dialog.textContent()).toContain("rewinds by 2 offsets");
    expect(await offset()).toBe("2");
    await button(dialog, "Reset").click();
    await button(dialog, "Close").waitFor();
    expect(await offset()).toBe("0");
    await button(dialog, "Close").click();

    const replicas = async () =>
      (await stage.admin.fetchTopicMetadata({ topics: ["made"] })).topics[0]?.partitions[0]?.replicas;
    const [from = 0] = (await replicas()) ?? [];
    const to = (from % 3) + 1;
    await page.goto(`${stage.url()}/#/topics/made`);
    await button(page, "Move partition 0").click();
    await dialog.getByLabel(`Broker ${from}`).uncheck();
    await dialog.getByLabel(`Broker ${to}`).check();
    await previewed(`kontiki topics move made --partition 0 --to ${to} --no-wait`);
    expect(await replicas()).toEqual([from]);
    await button(dialog, "Move").click();
    await button(dialog, "Close").click();
    await expect.poll(replicas, PATIENT).toEqual([to]);
    await stage.admin.deleteGroups(["makers"]); // Otherwise this group would show lag in later tests.
  });

  test("with changes disabled, their buttons are hidden, and records are still shown", async () => {
    await create("fixed", 1, [{ value: "still here" }]);
    const { url, close } = await startConsole(stage.cluster.brokers, { changes: false });
    stage.atEnd(close);
    const page = await stage.open(`${url}/#/topics/fixed/records`);
    const changes = page.getByRole("button", { name: /^(Create|Move|Reset)/ });
    await page.getByText("still here").waitFor();
    expect(await changes.count()).toBe(0);
    await page.goto(`${url}/#/topics`);
    await page.getByRole("link", { name: "fixed" }).waitFor();
    expect(await changes.count()).toBe(0);
    for (const route of ["create-topic", "move-replicas", "reset-offsets"])
      expect((await page.request.post(`${url}/api/${route}`, { data: {} })).status()).toBe(403);
  });
}
