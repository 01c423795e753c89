/** The quorum diagrams, for the live cluster and for a recorded simulation. */
import { once } from "node:events";
import type { Page } from "playwright-core";
import { expect, test } from "vitest";
import { until } from "../cluster.js";
import type { Stage } from "./stage.js";

const WAIT = { timeout: 30_000 };

/** The screen reader text of the diagram in the given card. */
const said = (page: Page, card: string) => async () =>
  (await page.locator(".card", { hasText: card }).getByRole("img").getAttribute("aria-label")) ?? "";

export function quorumTests(stage: Stage): void {
  test("the player of `simulate --watch` steps through an election, plays, and ends with its command", async () => {
    const command = stage.cluster.terminal("simulate", "--watch");
    stage.atEnd(() => Promise.resolve(command.kill("SIGKILL")));
    let output = "";
    command.stdout.on("data", (chunk: Buffer) => (output += chunk.toString()));
    await until(60_000, "the address is printed", () => output.includes("Ctrl-C"));
    const page = await stage.open(/http:\S+/.exec(output)?.[0]);
    const [caption, time] = [page.locator(".happened"), page.getByRole("timer")];

    await expect.poll(() => caption.innerText(), WAIT).toContain("Press Play");
    await page.keyboard.press("Space");
    await expect.poll(() => caption.innerText(), WAIT).not.toContain("Press Play");
    await page.getByRole("button", { name: "Pause" }).click();
    await page.getByRole("slider").fill("0");

    await page.getByRole("button", { name: "Next election" }).click();
    await page.keyboard.press("]");
    await expect.poll(() => caption.innerText(), WAIT).toMatch(/^A fault begins \(Node \d: killed\)/);
    expect(await page.locator(".in-force").innerText()).toMatch(/^Node \d: killed$/);
    const captions: string[] = [];
    while (captions.length < 10 && !captions.some((one) => one.includes("wins"))) {
      const before = await caption.innerText();
      await page.keyboard.press("ArrowRight");
      await expect.poll(() => caption.innerText(), WAIT).not.toBe(before);
      captions.push(await caption.innerText());
    }
    expect(captions.join(" ")).toMatch(/begins term (\d) .* votes for node \d in term \1.* wins term \1/);
    expect(await said(page, "Roles and votes")()).toMatch(
      /^Node \d leads in term \d, and has the votes of nodes \d and \d\. Node \d is down/,
    );
    await stage.checkAccess(page);

    await page.getByLabel("Speed").selectOption("10 times faster");
    await page.getByRole("button", { name: "Play" }).click();
    await expect.poll(() => caption.innerText(), WAIT).not.toBe(captions.at(-1));
    await page.getByRole("button", { name: "Play" }).waitFor(); // The Play button reappears when playback ends.
    expect(parseFloat(await time.innerText())).toBeGreaterThan(14);
    await page.getByRole("slider").fill("1000");
    await expect.poll(() => time.innerText(), WAIT).toBe("1.000 s");
    expect(await said(page, "Roles and votes")()).toMatch(/^Node \d leads in term 2,[^.]*\.$/);

    command.kill("SIGINT");
    expect(await once(command, "exit")).toEqual([0, null]);
  });

  test("the quorum page shows an election after the leader is killed", async () => {
    const roles = (page: Page) => said(page, "Roles and votes");
    const first = await stage.open("#/quorum");
    await expect.poll(roles(first), WAIT).toMatch(/^Node \d leads/);
    const [leader = 0, term = 0] = (await roles(first)()).match(/\d+/g)?.map(Number) ?? [];
    const page = leader === 1 ? await stage.open(`${stage.url(3)}/#/quorum`) : first;
    await expect.poll(roles(page), WAIT).toMatch(/^Node \d leads/);

    await stage.cluster.kill(leader);
    const elected = `^Node (?!${leader})\\d leads in term (?!${term},)\\d+, and has the votes of nodes \\d and \\d\\. Node ${leader} is down\\.$`;
    await expect.poll(roles(page), WAIT).toMatch(new RegExp(elected));
    expect(await said(page, "Roles over time")()).toContain(`node ${leader} in term ${term}`);
    expect(await page.locator(".card", { hasText: "close up" }).locator(".is-candidate").count()).toBeGreaterThan(0);
    await stage.checkAccess(page);

    stage.cluster.launch(leader);
    await stage.cluster.ready();
    await expect.poll(roles(page), WAIT).toMatch(/^Node \d leads[^.]*\.$/);
  });
}
