/** The page of `kontiki compare --watch`, opened as a file in a browser. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { launchKontiki } from "../../launch.mjs";
import { CHROMIUM, launchBrowser } from "./browser.js";

test("--watch rejects the options of a measurement", async () => {
  const { printed, ended } = launchKontiki(["compare", "--watch", "--rounds", "3"]);
  expect(await ended).not.toBe(0);
  expect(printed.stderr).toContain("does not accept --rounds");
});

describe.skipIf(CHROMIUM === null)("in a browser", () => {
  let directory: string;
  let url: string;
  let browser: Browser;

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "kontiki-failover-"));
    const file = join(directory, "a page.html");
    url = pathToFileURL(file).href;
    const { printed, ended } = launchKontiki(["compare", "--watch", "--report", file]);
    browser = await launchBrowser();
    expect(await ended, printed.stderr).toBe(0);
    expect(printed.stdout).toContain(url);
  }, 90_000);

  afterAll(async () => {
    await browser.close();
    rmSync(directory, { recursive: true });
  });

  async function open(width = 1_200): Promise<Page> {
    const page = await browser.newPage({ viewport: { width, height: 900 } });
    const problems: string[] = [];
    page.on("pageerror", (error) => problems.push(error.message));
    page.on("request", (request) => void (request.url() === url || problems.push(request.url())));
    onTestFinished(() => expect(problems).toEqual([]));
    await page.goto(url);
    await page.getByRole("timer").waitFor();
    return page;
  }

  /** The durations in one row of the table, for Raft and ZooKeeper. */
  async function stageMs(page: Page, stage: string): Promise<readonly number[]> {
    const row = page.getByRole("row").filter({ has: page.getByRole("rowheader", { name: new RegExp(`^${stage}`) }) });
    return (await row.getByRole("cell").allInnerTexts()).map((text) => Number(text.replace(/\D/g, "")));
  }

  test("only Raft after a kill detects a fault before the timeout, and the failover phases sum to the total", async () => {
    const page = await open();
    for (const fault of ["Freeze", "Isolation", "Kill"]) {
      await page.getByRole("radio", { name: fault }).check();
      const waits = (await stageMs(page, "Detection")).map((ms) => (ms < 100 ? "no" : Math.abs(ms - 2_000) <= 700));
      expect(waits, fault).toEqual([fault === "Kill" ? "no" : true, true]);
      const stages = await Promise.all(["Detection", "Election", "Loading", "First"].map((one) => stageMs(page, one)));
      const sums = [0, 1].map((side) => stages.reduce((sum, one) => sum + (one[side] ?? NaN), 0));
      expect(await stageMs(page, "Total")).toEqual(sums);
    }
  });

  test("the keyboard selects a fault, and steps through the Raft and ZooKeeper failovers in sync", async () => {
    const page = await open();
    await page.keyboard.press("Tab");
    await page.keyboard.press("ArrowRight");
    await page.keyboard.press("ArrowRight");
    expect(await page.getByRole("radio", { name: "Kill" }).isChecked()).toBe(true);
    await page.keyboard.press("Tab");
    const producers = () => page.locator(".producer").allInnerTexts();
    const states = new Set<string>();
    for (let step = 0; step < 40; step++) {
      states.add((await producers()).map((text) => /waiting|writing/.exec(text)?.[0]).join(" "));
      await page.keyboard.press("ArrowRight");
    }
    expect([...states]).toEqual(["writing writing", "waiting waiting", "writing waiting"]);
    expect((await producers()).join()).not.toContain("waiting");
    await page.keyboard.press("Space");
    await page.getByRole("button", { name: "Pause" }).waitFor();
    await expect.poll(() => page.getByRole("timer").innerText()).toBe("0 ms after the fault");
  });

  test("the Raft and ZooKeeper panels each show their own caption for a failover step", async () => {
    const page = await open();
    const captions = () => page.locator(".happened").allInnerTexts();
    for (let step = 0; step < 40 && !(await captions())[0]?.includes("wins"); step++)
      await page.keyboard.press("ArrowRight");
    expect(await captions()).toEqual([expect.stringContaining("wins term"), expect.not.stringContaining("term")]);
    // This is the README's picture.
    if (process.env["SCREENSHOT"]) await page.screenshot({ path: process.env["SCREENSHOT"], fullPage: true });
  });

  test("the Raft and ZooKeeper panels are side by side on a desktop, and nothing overflows on a phone", async () => {
    const tops = (page: Page) =>
      Promise.all(
        ["Raft", "ZooKeeper"].map(async (name) => (await page.getByRole("region", { name }).boundingBox())?.y),
      );
    expect(new Set(await tops(await open())).size).toBe(1);
    const phone = await open(360);
    expect(await phone.evaluate("document.documentElement.scrollWidth")).toBeLessThanOrEqual(360);
  });
});
