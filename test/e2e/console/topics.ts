/** The list of topics, and one topic. */
import { expect, test } from "vitest";
import { focusOf, link, row, rowsOf, sentenceOf, SOON, textOf } from "./seen.js";
import type { Stage } from "./stage.js";

const LONGEST = "long.".padEnd(249, "x");

export function topicTests(stage: Stage): void {
  test("topics are searched, sorted and opened with the keyboard, whatever their names", async () => {
    await stage.admin.createTopics({ topics: [{ topic: LONGEST }, { topic: "__proto__" }, { topic: "long.ago" }] });
    const page = await stage.open("#/topics");
    await rowsOf(page, "Topics").toEqual(expect.arrayContaining([row(LONGEST, "healthy"), row("__proto__")]));
    await stage.checkAccess(page);
    await page.keyboard.press("Tab");
    await focusOf(page).toBe("Skip to content");
    await page.keyboard.press("Enter");
    expect(await page.evaluate("document.activeElement.tagName + location.hash")).toBe("MAIN#/topics");

    await page.keyboard.type("/LONG.");
    await rowsOf(page, "Topics").toEqual([row("long.ago"), row(LONGEST)]);
    await page.getByRole("button", { name: "Topic", exact: true }).press("Enter");
    await rowsOf(page, "Topics").toEqual([row(LONGEST), row("long.ago")]);

    // A poll adds a new row without changing the focus or the selection.
    await link(page, LONGEST).focus();
    await page.evaluate("getSelection().selectAllChildren(document.activeElement)");
    await stage.admin.createTopics({ topics: [{ topic: "long.z" }] });
    await rowsOf(page, "Topics").toEqual([row("long.z"), row(LONGEST), row("long.ago")]);
    expect(await page.evaluate("String(getSelection())")).toBe(LONGEST);
    await page.keyboard.press("Enter");
    await textOf(page.locator("h1:focus")).toBe(LONGEST);
    await rowsOf(page, "Partitions").toEqual([row("0", "healthy")]);
    await stage.checkAccess(page);

    await page.goBack();
    expect(await page.getByLabel("Filter by name").inputValue()).toBe("LONG.");
    await page.goto(`${stage.url()}/#/topics/__proto__`);
    await rowsOf(page, "Partitions").toEqual([row("0", "healthy")]);
  });

  test("a topic shows its partitions in pages, its traffic, and the source of each setting", async () => {
    const configEntries = [{ name: "retention.ms", value: "259200000" }];
    await stage.admin.createTopics({
      topics: [{ topic: "wide", numPartitions: 52, replicationFactor: 3, configEntries }],
    });
    const messages = ["a", "b", "c"].map((value) => ({ partition: 51, value }));
    await stage.producer.send({ topic: "wide", messages });
    const page = await stage.open("#/topics/wide");
    await rowsOf(page, "Partitions").toHaveLength(50);
    await page.getByRole("button", { name: "Next" }).click();
    const inSync = expect.stringMatching(/^\d in sync \d in sync \d in sync$/);
    await rowsOf(page, "Partitions").toEqual([row("50", inSync), row("51", "healthy", inSync, "0", "3")]);

    const chart = page.getByRole("slider", { name: "Records over time" });
    await chart.press("End");
    await expect.poll(() => chart.getAttribute("aria-valuetext"), SOON).toMatch(/^at [\d:]+: in .*, out /);
    await textOf(page.locator("figcaption").last()).toMatch(/in[^]*at most [\d.]*[1-9][^]*out/);

    await link(page, "Settings").click();
    await focusOf(page).toBe("Settings");
    await rowsOf(page, "Settings").toEqual(
      expect.arrayContaining([
        ["retention.ms", "259200000 3 d", "this topic", "Change retention.ms"],
        ["min.insync.replicas", "2", "the cluster", "Change min.insync.replicas"],
        [
          "segment.index.bytes",
          "1048576 1 MiB",
          "the node's file log.index.size.max.bytes",
          "Change segment.index.bytes",
        ],
        ["cleanup.policy", "delete", "default", "Change cleanup.policy"],
      ]),
    );
    await stage.checkAccess(page);
  });

  test("a URL of something that does not exist shows an error", async () => {
    const page = await stage.open("#/topics/no-such%zz");
    await textOf(page.getByRole("alert")).toMatch(/no-such%zz/);
    await page.goto(`${stage.url()}/#/topics/wide/partitions/99`);
    await textOf(page.getByRole("alert")).toMatch(/99/);
    await page.goto(`${stage.url()}/#/constructor`);
    await link(page, "the cluster").click();
    await sentenceOf(page).toMatch(/healthy/);
  });
}
