/**
 * Takes the screenshots for docs/operate/console.md, and measures how soon the first page is shown:
 *
 *   npm run screenshots               after five minutes of traffic, so that the charts are full
 *   MINUTES=0 npm run screenshots     immediately; OUT=DIR leaves the files in docs/ unchanged
 *   npm run screenshots -- -t time    only the measurement
 *
 * If pngquant is installed, it shrinks the files to a third of their size.
 */
import { spawnSync } from "node:child_process";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { until } from "../cluster.js";
import { sentenceOf } from "./seen.js";
import { openShop } from "./shop.js";
import { Stage } from "./stage.js";

const OUT = resolve(process.env["OUT"] ?? join(__dirname, "../../../docs/images/console"));
const MINUTES = Number(process.env["MINUTES"] ?? 5);
const WIDTH = 1_120;
const HEIGHT_MAX = 1_500;
const REASON = '.lagging tbody tr:first-child:has-text(". Explain")';

const stage = new Stage();
beforeAll(async () => {
  await stage.start();
  await openShop(stage);
});
afterAll(() => stage.close());

/** Measures the time from navigation with an empty cache until the page shows its summary sentence. */
test("the load time of the first page is measured and printed", async () => {
  const tookMs: number[] = [];
  for (let i = 0; i < 9; i++) {
    const page = await stage.open("LICENSE.txt");
    await page.addInitScript(`new MutationObserver(() => (window.shownMs ??= document.querySelector(".sentence") && performance.now()))
      .observe(document, { subtree: true, childList: true })`);
    await page.goto(stage.url());
    await page.locator(".sentence").waitFor();
    tookMs.push(Math.round(await page.evaluate<number>("shownMs")));
    await stage.closePages();
  }
  console.log(`the first page is shown after ${tookMs.join(", ")} ms`);
});

test("screenshots of the console's pages are saved", async () => {
  await player();

  await save("login", await stage.visit(), "form");
  await sleep(Math.max(0, MINUTES * 60_000 - performance.now()));

  await shoot("cluster", "#/?span=5m", REASON);
  await shoot("phone", "#/?span=5m", REASON, 390);
  await shoot("topics", "#/topics", "table");
  await shoot("topic", "#/topics/orders?span=5m", "table");
  await shoot("settings", "#/topics/orders/settings?search=retention", "table");
  const records = await stage.open("#/topics/orders/records?key=paris");
  await records.locator(".records summary").first().click();
  await save("records", records, ".record-details", WIDTH, 1_025);
  const change = await stage.open("#/groups/nightly-report");
  await change.getByRole("button", { name: "Reset offsets" }).click();
  await change.getByLabel("Continue at").selectOption("latest");
  await change.getByRole("button", { name: "Preview" }).click();
  await save("change", change, "dialog .command", WIDTH, 640);
  await shoot("find", "#/find?q=paris", ".chip");
  await shoot("groups", "#/groups", `tbody tr:first-child:has-text(". Explain")`);
  await shoot("group", "#/groups/billing?span=5m", "main:has(.verdict) table");
  await shoot("group-why", "#/groups/billing/why", ".verdict");
  await shoot("rebalances", "#/groups/billing/rebalances", "table");
  await shoot("share-group", "#/groups/mailers?span=5m", "main:has(.verdict) table");

  const page = await stage.open("#/?span=5m");
  const quorum = await stage.open("#/quorum");
  await quorum.getByRole("img").first().waitFor();
  await stage.cluster.kill(2);
  await sentenceOf(page).toMatch(/broker 2 is down/);
  await save("trouble", page, ".verdict.bad");
  await save("quorum", quorum, ".is-down");
  await shoot("partition", "#/topics/sensors/partitions/3", ".timeline");
  expect(await stage.closePages()).toEqual([]);
});

/** Captures the moment when the isolated old leader and the new leader both exist. */
async function player(): Promise<void> {
  const command = stage.cluster.terminal("simulate", "--watch");
  stage.atEnd(() => Promise.resolve(command.kill("SIGKILL")));
  let said = "";
  command.stdout.on("data", (chunk: Buffer) => (said += chunk.toString()));
  await until(120_000, "the address is printed", () => said.includes("Ctrl-C"));
  const page = await stage.open(/http:\S+/.exec(said)?.[0]);
  await page.getByRole("button", { name: "Next election" }).click({ clickCount: 3, delay: 100 });
  for (let i = 0; i < 20 && !(await page.locator(".happened").innerText()).includes("commits"); i++)
    await page.keyboard.press("ArrowRight");
  await save("player", page, ".happened");
}

async function shoot(name: string, address: string, ready: string, width = WIDTH): Promise<void> {
  await save(name, await stage.open(address), ready, width);
}

/** @param ready the selector of an element that appears when the page is ready */
async function save(name: string, page: Page, ready: string, width = WIDTH, heightMax = HEIGHT_MAX): Promise<void> {
  await page.setViewportSize({ width, height: 400 });
  await page.locator(ready).first().waitFor();
  await page.locator(".loading").first().waitFor({ state: "detached" });
  const height = Math.min(heightMax, await page.evaluate<number>("document.documentElement.scrollHeight"));
  await page.setViewportSize({ width, height });
  for (const colorScheme of ["light", "dark"] as const) {
    const path = join(OUT, `${name}-${colorScheme}.png`);
    await page.emulateMedia({ colorScheme });
    await page.screenshot({ path });
    spawnSync("pngquant", ["--force", "--strip", "--nofs", "--output", path, "128", path]);
  }
  await page.close();
}
