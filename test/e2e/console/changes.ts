/**
 * Changes to topics, records and dead letters: made in the browser, attempted by an unauthorized user, and made with
 * the commands that the previews show.
 */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { type Admin, ConfigResourceTypes, type Message, type Producer } from "kafkajs";
import type { Locator, Page } from "playwright-core";
import { expect, test } from "vitest";
import type { Changes, Preview } from "../../../src/protocol/reports/console-change-forms.js";
import { openQueue } from "../../../src/queue.js";
import { Browser } from "../../console/server/browser.js";
import { startConsole } from "../../console/server/serve.js";
import { focusOf, link, row, rowsOf, SOON, textOf } from "./seen.js";
import { logIn, type Stage } from "./stage.js";

const MAIN = join(__dirname, "../../../dist/main.js");

const button = (within: Page | Locator, name: string) => within.getByRole("button", { name, exact: true });
const dialogOf = (page: Page) => page.getByRole("dialog");

/** Runs a command as if a user had pasted it into a shell. */
const paste = (command: string) =>
  promisify(execFile)("bash", ["-c", `kontiki() { "$0" "${MAIN}" "$@"; }; ${command}`, process.execPath], {
    maxBuffer: 8 << 20,
  });

async function preview(page: Page, shown: RegExp): Promise<void> {
  await button(dialogOf(page), "Preview").click();
  await textOf(dialogOf(page)).toMatch(shown);
}

async function confirm(page: Page, action: string): Promise<void> {
  await button(dialogOf(page), action).click();
  await button(dialogOf(page), "Close").click();
}

export function changeTests(stage: Stage): void {
  // A kafkajs client requests metadata for every topic that it has ever used, and fails once one of them is deleted. So
  // each use gets a new client.
  const using = async <Client extends Admin | Producer, T>(client: Client, use: (client: Client) => Promise<T>) => {
    await client.connect();
    return use(client).finally(() => client.disconnect());
  };
  const send = (topic: string, messages: Message[]) =>
    using(stage.kafka.producer({ createPartitioner: () => () => 0 }), (producer) => producer.send({ topic, messages }));
  const create = async (topic: string, messages: Message[]) => {
    await using(stage.kafka.admin(), (admin) => admin.createTopics({ topics: [{ topic, replicationFactor: 1 }] }));
    await send(topic, messages);
  };
  const offsetsOf = async (topic: string) =>
    (await using(stage.kafka.admin(), (admin) => admin.fetchTopicOffsets(topic)))
      .sort((a, b) => a.partition - b.partition)
      .map(({ low, high }) => `${low}-${high}`);
  const settingOf = async (name: string, setting: string) => {
    const resources = [{ type: ConfigResourceTypes.TOPIC, name, configNames: [setting] }];
    const described = await using(stage.kafka.admin(), (admin) =>
      admin.describeConfigs({ resources, includeSynonyms: false }),
    );
    return described.resources[0]?.configEntries[0]?.configValue;
  };
  const recordsOf = async (topic: string) => {
    const { stdout } = await paste(
      `kontiki consume --bootstrap ${stage.cluster.brokers[0]} --no-follow --json -- ${topic}`,
    );
    const records = stdout
      .split("\n")
      .flatMap((line) => (line === "" ? [] : [JSON.parse(line) as Record<string, unknown>]));
    return records.map(({ key, value, headers }) => ({ key, value, headers }));
  };

  test("a setting is changed, partitions are added, and the topic is emptied and deleted", async () => {
    await create("scratch", [{ value: "a" }, { value: "b" }, { value: "c" }]);
    const page = await stage.open("#/topics/scratch/settings?search=retention");
    const dialog = dialogOf(page);
    await button(page, "Change retention.ms").click();
    await dialog.getByLabel("retention.ms").fill("2d");
    await preview(page, /172800000 \(2d\)[^]*kontiki topics alter scratch --config 'retention.ms=2d'/);
    await confirm(page, "Change");
    await rowsOf(page, "Settings").toContainEqual(
      row("retention.ms", expect.stringMatching(/^172800000/), "this topic"),
    );
    await stage.checkAccess(page);

    await button(page, "Add partitions").click();
    await dialog.getByLabel("Total partitions").fill("2");
    await preview(page, /1 new partition/);
    await confirm(page, "Add");
    await textOf(page.locator(".lead")).toMatch(/^2 partitions/);

    await button(page, "Empty topic").click();
    await dialog.getByLabel("Only records before").fill("2");
    await preview(page, /2 records of scratch will be deleted/);
    expect(await button(dialog, "Delete records").isDisabled()).toBe(true);
    await dialog.getByLabel("Type scratch to confirm").fill("scratch");
    await stage.checkAccess(page);
    await confirm(page, "Delete records");
    expect(await offsetsOf("scratch")).toEqual(["2-3", "0-0"]);

    // Uses only the keyboard. The focus has returned to the button that opened the last dialog.
    const press = async (...keys: readonly string[]) => {
      for (const key of keys) await page.keyboard.press(key);
    };
    await press("Tab", "Enter");
    await focusOf(page).toMatch(/^Topic scratch will be deleted, with 1 record\./);
    await press("Enter", "Tab", "Tab", "Tab");
    await page.keyboard.type("scratc\n");
    expect(await button(dialog, "Delete").isDisabled()).toBe(true);
    await send("scratch", [{ value: "late" }]);
    await page.keyboard.type("h\n");
    await page.getByRole("heading", { name: "Topics", level: 1 }).waitFor();
    await expect.poll(() => stage.admin.listTopics(), SOON).not.toContain("scratch");
  });

  test("a record is produced from text and hex, and a displayed record is produced again byte for byte", async () => {
    const large = Buffer.from(Array.from({ length: 700_000 }, (_, i) => (i * 31) % 256));
    const headers = { many: ["1", "2"], raw: Buffer.from([0xff, 0]) };
    await create("typed", [
      { key: Buffer.from("Köln", "latin1"), value: large, headers: { long: "h".repeat(3_000) } },
      { key: Buffer.alloc(0), value: `\ufeff${"line\r\n".repeat(4_000)}`, headers },
    ]);
    const page = await stage.open("#/topics/typed/records");
    const dialog = dialogOf(page);
    await button(page, "Produce").click();
    await page.keyboard.type("it's");
    await dialog.getByLabel("Value as", { exact: true }).selectOption("hex");
    await dialog.getByLabel("Value", { exact: true }).fill("0x00 FF a");
    await button(dialog, "Add a header").click();
    await page.keyboard.type("trace");
    await dialog.getByLabel("Its value as").selectOption("null");
    await preview(page, /value: .*hex/);
    await stage.checkAccess(page);
    await dialog.getByLabel("Value", { exact: true }).fill("0x00 FF 2a");
    await preview(page, /kontiki produce typed/);
    await confirm(page, "Produce");
    await textOf(page.locator(".record-key").first()).toMatch(/it's/);

    for (const index of [2, 1]) {
      const shown = page.locator(".records li").nth(index);
      await shown.locator("summary").click();
      await button(shown, "Produce again").click();
      await preview(page, /Save command\.sh/);
      await confirm(page, "Produce");
    }
    const [first, second, typed, ...again] = await recordsOf("typed");
    expect(typed).toEqual({ key: "it's", value: { base64: "AP8q" }, headers: [{ key: "trace", value: null }] });
    expect(again).toEqual([first, second]);
  });

  test("dead letters are listed and requeued", async () => {
    await create("parcels", [{ value: "lost" }]);
    const configEntries = [{ name: "errors.deadletterqueue.group.enable", value: "true" }];
    await stage.admin.createTopics({ topics: [{ topic: "dlq.parcels", replicationFactor: 1, configEntries }] });
    await stage.command("groups", "alter", "couriers", "--config", "errors.deadletterqueue.topic.name=dlq.parcels");
    const queue = openQueue({ brokers: stage.cluster.brokers, group: "couriers", from: "earliest" });
    stage.atEnd(() => queue.close());
    const done: number[] = [];
    const work = queue.work("parcels", (job) =>
      job.offset < 2 ? job.reject("<b>no address</b>") : void done.push(job.offset),
    );
    await expect.poll(() => offsetsOf("dlq.parcels"), SOON).toEqual(["0-1"]);

    const page = await stage.open("#/groups/couriers");
    await link(page, "Dead letters").click();
    await rowsOf(page, "Dead letters").toEqual([row("parcels-0 at 0", "<b>no address</b>")]);
    await stage.checkAccess(page);
    await button(page, "Redrive").click();
    await preview(page, /1 record will be redriven into parcels/);
    const command = await dialogOf(page).locator(".command code").innerText();
    await confirm(page, "Redrive");

    // The job fails again. This time the CLI command requeues it, through the listener without authentication.
    await expect.poll(() => offsetsOf("dlq.parcels"), SOON).toEqual(["0-2"]);
    await paste(command.replace(/(?<=--bootstrap )\S+/, stage.cluster.brokers.join()));
    await expect.poll(() => done, SOON).toEqual([2]);
    await button(page, "Refresh").click();
    await textOf(page.locator(".empty")).toMatch(/No pending dead letters/);
    await queue.close();
    await work;
  });

  const text = (typed: string) => ({ as: "text", text: typed }) as const;
  const NASTY = `it's "$HOME" \`id\` \\n %s !! -- --bootstrap\n\u001b\u007fé`;
  const formsOf = (topic: string): Partial<Changes> => ({
    "configure-topic": { topic, name: "retention.bytes", value: "1 GiB" },
    "add-partitions": { topic, partitions: "2" },
    "produce-record": {
      ...{ topic, partition: "0", key: text(NASTY), value: { as: "null", text: "" }, source: null },
      headers: [{ name: NASTY, value: { as: "hex", text: "ff00" } }],
    },
    "empty-topic": { topic, partitions: "0", before: "1" },
    "delete-topic": { topic },
  });

  test("the CLI command shown in a change's preview has the same effect as making the change in the console", async () => {
    const server = await startConsole(stage.cluster.brokers);
    stage.atEnd(() => server.close());
    const post = async (route: string, body: object) => {
      const { status, json } = await new Browser(server.url).post(`/api/${route}`, body);
      expect(status, JSON.stringify(json)).toBe(200);
      return json as Preview;
    };
    const make = async (topic: string, run: (name: string, form: object, shown: Preview) => Promise<unknown>) => {
      await create(topic, [{ value: "a" }, { value: "b" }]);
      let state;
      for (const [name, form] of Object.entries(formsOf(topic))) {
        if (name === "delete-topic")
          state = await Promise.all([settingOf(topic, "retention.bytes"), offsetsOf(topic), recordsOf(topic)]);
        await run(name, form, await post(`preview-${name}`, form));
      }
      await expect.poll(() => stage.admin.listTopics(), SOON).not.toContain(topic);
      return state;
    };
    const [byPage, byCommand] = await Promise.all([
      make("by-page", (name, form, { plan }) => post(name, { ...form, plan })),
      // Without a terminal, emptying a topic requires --yes instead of the confirmation prompt.
      make("-by-command", (_name, _form, { command }) => paste(command.replace("topics empty", "$& --yes"))),
    ]);
    const produced = { key: NASTY, value: null, headers: [{ key: NASTY, value: { base64: "/wA=" } }] };
    expect(byPage).toEqual(["1073741824", ["1-3", "0-0"], [expect.objectContaining({ value: "b" }), produced]]);
    expect(byCommand).toEqual(byPage);
    expect(JSON.stringify(server.log)).toMatch(/produce-record/);
    expect(JSON.stringify(server.log)).not.toMatch(/HOME|ff00/);
  });

  test("each change by a read-only user is rejected with the name of the required permission", async () => {
    await create("guarded", [{ value: "a" }, { value: "b" }]);
    await stage.command("acls", "add", "--allow", "alice", "--topic", "guarded", "--operation", "read");
    const [page, admin] = [await stage.visit("#/topics/guarded"), await stage.open()];
    await logIn(page, "alice");
    await button(page, "Delete topic").click();
    await textOf(dialogOf(page).getByRole("alert")).toMatch(
      /not authorized to delete topic guarded.*--operation delete/,
    );
    const post = (who: Page, route: string, data: object) => who.request.post(`${stage.url()}/api/${route}`, { data });
    for (const [name, form] of Object.entries(formsOf("guarded"))) {
      const { plan } = (await (await post(admin, `preview-${name}`, form)).json()) as Preview;
      for (const refused of [await post(page, `preview-${name}`, form), await post(page, name, { ...form, plan })])
        expect([refused.status(), await refused.text()]).toEqual([
          403,
          expect.stringContaining("--allow alice --topic guarded"),
        ]);
    }
    const letters = { group: "couriers", plan: "any" };
    expect((await post(page, "redrive-letters", letters)).status()).toBe(403);
    expect([await offsetsOf("guarded"), await settingOf("guarded", "retention.bytes")]).toEqual([["0-2"], "-1"]);
  });

  test("a schema is added, and a record is produced with it and edited as JSON", async () => {
    await create("takings", []);
    const page = await stage.open("#/schemas");
    const field = (name: string) => dialogOf(page).getByRole("textbox", { name, exact: true });
    await button(page, "Add schema").click();
    await dialogOf(page).getByLabel("Subject").fill("takings-value");
    await field("Schema").fill('{"type":"record","name":"Sale","fields":[{"name":"cents","type":"long"}]}');
    await preview(page, /the first version of takings-value/);
    await confirm(page, "Add");

    await page.goto(`${stage.url()}/#/topics/takings/records`);
    await button(page, "Produce").click();
    await field("Value").fill('{"cents": 1}');
    await preview(page, /has the subject takings-value, but this value has no schema/);
    await button(page, "Edit").click();
    await page.getByLabel("Value as").selectOption("Schema");
    await preview(page, /version 1 of takings-value/);
    await confirm(page, "Produce");

    await page.locator(".records summary").click();
    await button(page, "Produce again").click();
    await page.getByLabel("Value as").selectOption("Hex");
    expect(await field("Value").inputValue()).toMatch(/^00 .* 02$/);
    await page.getByLabel("Value as").selectOption("Schema");
    await field("Value").fill((await field("Value").inputValue()).replace("1", "2"));
    await stage.checkAccess(page);
    await preview(page, /--schema takings-value:1/);
    await confirm(page, "Produce");
    await page.reload();
    await textOf(page.locator(".record-value")).toMatch(/schema \d+ {"cents":2}[^]*schema \d+ {"cents":1}/);
  });

  test("offsets and a group can be deleted, but a read-only user can neither delete them nor add a schema", async () => {
    await stage.command("groups", "reset", "former", "--topic", "guarded", "--topic", "takings", "--to", "1", "--yes");
    await stage.command("acls", "add", "--allow", "alice", "--group", "former", "--operation", "read");
    const [page, alice] = [await stage.open("#/groups/former"), new Browser(stage.url())];
    await alice.logIn("alice");
    const data = { group: "former", topic: "guarded", subject: "guarded-value", type: "AVRO", schema: '"int"' };
    for (const name of ["delete-offsets", "delete-group", "add-schema"]) {
      const { plan } = (await (
        await page.request.post(`${stage.url()}/api/preview-${name}`, { data })
      ).json()) as Preview;
      for (const route of [`preview-${name}`, name])
        expect((await alice.post(`/api/${route}`, { ...data, plan })).status, route).toBe(403);
    }

    await button(page, "Delete offsets").click();
    await dialogOf(page).getByLabel("Topic").fill("takings");
    await preview(page, /deleted in 1 partition/);
    await confirm(page, "Delete");
    await button(page, "Delete group").click();
    await textOf(dialogOf(page)).toMatch(/offsets in 1 partition[^]*guarded/);
    await dialogOf(page).getByLabel("Type former to confirm").fill("former");
    await button(dialogOf(page), "Delete").click();
    await page.waitForURL(/#\/groups$/);
    expect((await alice.get("/api/group?name=former")).status).toBe(404);
  });

  test("with changes disabled, the buttons are hidden and the server rejects the requests", async () => {
    const { url, close } = await startConsole(stage.cluster.brokers, { changes: false });
    stage.atEnd(close);
    const page = await stage.visit(`${url}/#/topics/guarded/records`);
    const changes = page.getByRole("button", { name: /^(Add|Change|Delete|Empty|Produce|Redrive)/ });
    await page.locator(".records summary").first().click();
    await page.locator(".record-details").waitFor();
    expect(await changes.count()).toBe(0);
    await link(page, "Settings").click();
    await rowsOf(page, "Settings").toContainEqual(row("retention.ms"));
    expect(await changes.count()).toBe(0);
    await page.goto(`${url}/#/groups/couriers/dead-letters`);
    await page.getByText("waiting in").waitFor();
    expect(await changes.count()).toBe(0);
    for (const name of [
      ...Object.keys(formsOf("guarded")),
      "redrive-letters",
      "add-schema",
      "delete-group",
      "delete-offsets",
    ]) {
      const refused = await page.request.post(`${url}/api/${name}`, { data: {} });
      expect([refused.status(), await refused.text()]).toEqual([403, expect.stringContaining("changes are disabled")]);
    }
  });
}
