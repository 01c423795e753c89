/** A node is killed while two pages are open: one served by that node's console, and one by another node's. */
import { expect, test } from "vitest";
import { link, row, rowsOf, sentenceOf, textOf } from "./seen.js";
import { logIn, type Stage } from "./stage.js";

export function faultTests(stage: Stage): void {
  test("a killed node's console warns of stale data, and another one shows why a partition is leaderless", async () => {
    const replicaAssignment = [1, 3, 1, 2].map((node, partition) => ({ partition, replicas: [node] }));
    const configEntries = [{ name: "min.insync.replicas", value: "1" }];
    const copied = { topic: "copied", numPartitions: 2, replicationFactor: 3 };
    await stage.admin.createTopics({ topics: [{ topic: "alone", replicaAssignment, configEntries }, copied] });
    const [page, served] = [await stage.open(), await stage.open(`${stage.url(2)}/#/topics/alone`)];
    await sentenceOf(page).toMatch(/all healthy/);
    await rowsOf(served, "Partitions").toHaveLength(4);

    await stage.cluster.kill(2);
    await textOf(served.getByRole("alert")).toMatch(/does not respond. What you see is from \d\d:\d\d/);
    await rowsOf(served, "Partitions").toHaveLength(4);
    await stage.checkAccess(served);

    await sentenceOf(page).toMatch(/^Not healthy: .*broker 2 is down/);
    await textOf(page.locator(".verdict").getByRole("status")).toMatch(/^Not healthy/);
    await rowsOf(page, "Nodes").toEqual([row("1", "up"), row("2", "down"), row("3", "up")]);
    await textOf(page.locator(".verdict li")).toMatch(/^Under-replicated\. See why/m);
    const banner = await page.locator(".verdict > :not(.unseen)").allInnerTexts();
    expect(banner.join().match(/broker 2 is down/gi)).toHaveLength(1);
    // Partitions that only lack a replica are available.
    const tile = await page.getByRole("link", { name: /^Available partitions/ }).innerText();
    const before = (word: string) => Number(new RegExp(`(\\d+) ${word}`).exec(tile)?.[1] ?? 0);
    expect(before("degraded")).toBeGreaterThan(0);
    expect(before("of ") + before("offline") + before("impaired")).toBe(Number(/of (\d+)/.exec(tile)?.[1]));
    await textOf(page.locator(".verdict .command")).toMatch(/^kontiki /);
    await stage.checkAccess(page);
    await link(page, "alone-3").click();
    await sentenceOf(page).toMatch(/^alone-3 has no leader.*broker 2/);
    await textOf(page.locator(".timeline")).toMatch(/fenced/);
    await stage.checkAccess(page);
    await link(page, "alone").click();
    await rowsOf(page, "Partitions").toContainEqual(row("3", expect.stringMatching(/^offline .*Why\?$/), "none"));
    await stage.checkAccess(page);

    // The node's console sessions were lost when it was killed. After a new login, the page returns to the same view.
    stage.cluster.launch(2);
    await logIn(served, "admin");
    await rowsOf(served, "Partitions").toContainEqual(row("3", "healthy", "2"));
    expect(await served.getByRole("alert").allInnerTexts()).not.toContainEqual(expect.stringMatching(/\S/));
  });
}
