/** Behavior common to all views: page size, content security policy, keyboard use, polling and authentication. */
import type { Response } from "playwright-core";
import { expect, test } from "vitest";
import { startConsole } from "../../console/server/serve.js";
import { focusOf, link, row, rowsOf, sentenceOf, SOON, textOf } from "./seen.js";
import { logIn, type Stage } from "./stage.js";

export function shellTests(stage: Stage): void {
  test("the first page of a new cluster shows that it is healthy, its nodes, and how to create a topic", async () => {
    const page = await stage.open();
    await sentenceOf(page).toMatch(/all healthy/);
    await rowsOf(page, "Nodes").toEqual(stage.cluster.brokers.map((_, i) => row(`${i + 1}`, "up")));
    await rowsOf(page, "Nodes").toContainEqual(row("leader"));
    await textOf(page.locator("main")).toMatch(/kontiki topics create orders[^]*No groups/);
    await stage.checkAccess(page);

    await link(page, "Topics").click();
    await focusOf(page).toBe("Topics");
    await textOf(page.locator(".empty")).toMatch(/No topics/);
    const { clusterId } = await stage.admin.describeCluster();
    expect(await page.title()).toBe(`${clusterId} · Topics · Kontiki`);
    await textOf(page.locator(".brand")).toBe(clusterId);
  });

  test("the header and the tab show the cluster's name, even before login, and a long name fits a phone", async () => {
    const name = "payments-production/kontiki-in-frankfurt";
    const page = await stage.visit(stage.url(2), { viewport: { width: 390, height: 800 } });
    await textOf(page.locator(".brand")).toBe(name);
    await logIn(page, "admin");
    await link(page, "Topics").click();
    await expect.poll(() => page.title(), SOON).toBe(`${name} · Topics · Kontiki`);
    expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(390);
    await page.setViewportSize({ width: 1200, height: 800 });
    // The header fits in one row.
    expect((await page.locator("header").first().boundingBox())?.height).toBeLessThan(60);
    await stage.checkAccess(page);
  });

  test("a console without login opens directly, is under 100 kB, pauses in a hidden tab, and detects a hang", async () => {
    const server = await startConsole(stage.cluster.brokers);
    stage.atEnd(() => server.close());
    const page = await stage.visit(`${server.url}/LICENSE.txt`);
    expect(await page.content()).toMatch(/Preact[^]*MIT License/);
    const responses: Response[] = [];
    page.on("response", (response) => responses.push(response));
    await page.clock.install();
    await page.goto(server.url);
    await sentenceOf(page).toMatch(/all healthy/);
    const sizes = await Promise.all(responses.map((one) => one.request().sizes()));
    const bytes = sizes.reduce((sum, one) => sum + one.responseHeadersSize + one.responseBodySize, 0);
    expect(bytes).toBeGreaterThan(10_000);
    expect(bytes).toBeLessThan(100_000);

    // A headless browser never hides a page on its own.
    const hide = (hidden: boolean) =>
      page.evaluate(`Object.defineProperty(document, "hidden", { value: ${hidden}, configurable: true });
        document.dispatchEvent(new Event("visibilitychange"))`);
    await hide(true);
    await page.clock.runFor(1_000);
    await page.evaluate("window.asked = 0; const real = fetch; window.fetch = (...all) => (asked++, real(...all)); 0");
    await page.clock.runFor(60_000);
    expect(await page.evaluate("asked")).toBe(0);
    await hide(false);
    await expect.poll(() => page.evaluate("asked"), SOON).toBeGreaterThan(0);

    // Simulates a frozen node: requests neither complete nor fail.
    await page.route("**/api/**", () => undefined);
    const alertLater = async () => (await page.clock.runFor(3_000), page.getByRole("alert").innerText());
    await expect.poll(alertLater, SOON).toMatch(/does not respond/);
  });

  test("a user who may see one topic sees no other, and nothing after logging out", async () => {
    await stage.admin.createTopics({ topics: [{ topic: "hers" }, { topic: "salaries" }] });
    await stage.producer.send({ topic: "hers", messages: [{ value: "for alice" }] });
    await stage.command("acls", "add", "--allow", "alice", "--consumer", "--topic", "hers", "--group", "hers");
    const page = await stage.visit("#/topics");
    await logIn(page, "alice", "not her password");
    await textOf(page.getByRole("alert")).toMatch(/password/);
    await stage.checkAccess(page);
    await logIn(page, "alice");
    await rowsOf(page, "Topics").toEqual([row("hers")]);
    expect(page.url()).toBe(`${stage.url()}/#/topics`);

    await link(page, "Cluster").click();
    await sentenceOf(page).toMatch(/of 1 topic/);
    expect(await page.content()).not.toContain("salaries");
    await page.goto(`${stage.url()}/#/topics/hers/settings`);
    await textOf(page.locator(".empty")).toMatch(/DESCRIBE_CONFIGS/);
    await page.goto(`${stage.url()}/#/topics/salaries`);
    await textOf(page.getByRole("alert")).toMatch(/salaries/);
    expect(await page.getByRole("table").count()).toBe(0);

    await page.goto(`${stage.url()}/#/topics`);
    await page.getByRole("button", { name: "Log out" }).click();
    await page.getByLabel("Password").waitFor();
    expect(await page.locator("main").innerText()).not.toContain("hers");
  });
}
