/** Group pages: which group lags most and why, members, rebalances, and a share group's in-flight records. */
import { Kafka, logLevel } from "kafkajs";
import type { Page } from "playwright-core";
import { expect, onTestFinished, test } from "vitest";
import { openQueue } from "../../../src/queue.js";
import { focusOf, link, row, rowsOf, sentenceOf, textOf } from "./seen.js";
import type { Stage } from "./stage.js";

const ODD = 'a/b c?d=1#e%2F <b id="markup">bold</b>';
/** A name with control characters, and how the page shows them. */
const [RAW, MARKED] = ["\x1b[1m\u202e", "U+001B[1mU+202E"];

export function groupTests(stage: Stage): void {
  const fill = async (topic: string, count: number) => {
    await stage.admin.createTopics({ topics: [{ topic }] });
    await stage.producer.send({ topic, messages: Array.from({ length: count }, (_, i) => ({ value: `${i}` })) });
  };
  const commit = (groupId: string, offset: number) =>
    stage.admin.setOffsets({ groupId, topic: "invoices", partitions: [{ partition: 0, offset: `${offset}` }] });

  test("the first page says which group lags most, and one click says why", async () => {
    await fill("invoices", 1_500);
    await Promise.all([commit("__proto__", 1_490), commit(ODD, 100)]);
    const page = await stage.open();
    await rowsOf(page, "Groups that lag most").toEqual([
      row(ODD, "1,400", expect.stringMatching(/no member/)),
      row("__proto__", "10"),
    ]);
    await stage.checkAccess(page);
    await link(page, `Explain ${ODD}`).click();
    await textOf(page.locator("h1")).toBe(ODD);
    await sentenceOf(page).toMatch(/no member/);
    await textOf(page.locator(".remedies")).toMatch(/What to do/);
    await stage.checkAccess(page);

    await link(page, "Overview").click();
    await rowsOf(page, "Partitions").toEqual([row("invoices-0", "100", "1,500", "1,400")]);
    await link(page, "Groups").click();
    await rowsOf(page, "Groups").toEqual(
      expect.arrayContaining([row(ODD, "empty", "invoices", "1,400", expect.stringMatching(/no member/))]),
    );
    await stage.checkAccess(page);
    await page.getByLabel("Find a topic, group or key").fill("BOLD");
    await textOf(page.locator("h1")).toBe("Find “BOLD”");
    await rowsOf(page, "Groups").toEqual([row(ODD)]);
    await page.locator(".loading").first().waitFor({ state: "detached" });
    await stage.checkAccess(page);
    await page.keyboard.press("Enter");
    await focusOf(page).toBe(ODD);
    await page.goto(`${stage.url()}/#/groups/__proto__`);
    await rowsOf(page, "Partitions").toEqual([row("invoices-0", "1,490")]);
    expect(await page.locator("#markup").count()).toBe(0);

    await commit(RAW, 1_499);
    await link(page, "Groups").click();
    await page.getByRole("link", { name: "U+001B" }).click();
    await sentenceOf(page).toMatch(/no member/);
    await textOf(page.locator("h1")).toBe(MARKED);
    await showsNoControls(page);
    await stage.admin.deleteGroups([RAW]);
  });

  test("a group shows its members' assignments, which member a rebalance waits for, and its cause", async () => {
    const [busy, mayGoOn] = [deferred(), deferred()];
    const join = async (clientId: string) => {
      const kafka = new Kafka({ clientId, brokers: stage.cluster.brokers, logLevel: logLevel.NOTHING });
      const consumer = kafka.consumer({
        groupId: "billing",
        sessionTimeout: 120_000,
        rebalanceTimeout: 120_000,
        heartbeatInterval: 200,
        maxWaitTimeInMs: 200,
      });
      onTestFinished(() => (mayGoOn.resolve(), consumer.disconnect()));
      await consumer.subscribe({ topic: "invoices", fromBeginning: true });
      await consumer.run({ eachBatch: () => (busy.resolve(), mayGoOn.promise) });
    };
    await join(ODD + RAW);
    await busy.promise; // kafkajs neither sends heartbeats nor rejoins while it is in a handler
    const page = await stage.open("#/groups/billing");
    await rowsOf(page, "Members").toEqual([row(expect.stringContaining(ODD + MARKED), "invoices 0")]);

    const second = join("second");
    await textOf(page.locator(".notice")).toMatch(/waits for a\/b c.*<\/b>U\+001B\[1mU\+202E .* to rejoin/);
    await showsNoControls(page);
    await stage.checkAccess(page);
    mayGoOn.resolve();
    await second;
    await link(page, "Rebalances").click();
    await rowsOf(page, "Rebalances").toEqual([
      row(expect.stringMatching(/^second .*joined.*waited for a\/b c/), "2"),
      row(expect.stringMatching(/^a\/b c.*joined/), "1"),
    ]);
    await showsNoControls(page);
    await stage.checkAccess(page);
    expect(await page.locator("#markup").count()).toBe(0);
  });

  test("a share group shows its in-flight records and their failed deliveries", async () => {
    await fill("mails", 1);
    const queue = openQueue({ brokers: stage.cluster.brokers, group: "mailers", from: "earliest", clientId: "mailer" });
    onTestFinished(() => queue.close());
    const held = deferred();
    const work = queue.work("mails", (job) =>
      job.deliveryCount < 3 ? job.retry() : (held.resolve(), new Promise(() => undefined)),
    );
    await Promise.race([held.promise, work]);
    const page = await stage.open("#/groups/mailers");
    await rowsOf(page, "Records in flight").toEqual([
      row("mails-0", "0", "held", "2 of 5", expect.stringContaining("mailer")),
    ]);
    await stage.checkAccess(page);
  });
}

async function showsNoControls(page: Page): Promise<void> {
  const shown = await page.locator("main").textContent();
  expect(shown?.match(/.{0,40}[^\P{C}\n]/gu)).toBeNull();
}

function deferred() {
  let resolve = (): void => undefined;
  return { promise: new Promise<void>((done) => (resolve = done)), resolve };
}
