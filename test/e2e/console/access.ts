/**
 * Users, ACLs, quotas and broker settings: as an administrator, as a user with few permissions, and with changes
 * disabled.
 */
import type { Page } from "playwright-core";
import { expect, test } from "vitest";
import { startConsole } from "../../console/server/serve.js";
import { focusOf, link, row, rowsOf, textOf } from "./seen.js";
import { logIn, type Stage } from "./stage.js";

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const field = (page: Page, name: string | RegExp) => page.getByRole("dialog").getByLabel(name);

/** Waits for the preview that shows this command, applies it, and closes the dialog. */
async function confirm(page: Page, action: string, command: string): Promise<void> {
  const dialog = page.getByRole("dialog");
  await textOf(dialog.locator(".command code")).toContain(command);
  await dialog.getByRole("button", { name: action, exact: true }).press("Enter");
  await button(page, "Close").press("Enter");
  await dialog.waitFor({ state: "detached" });
}

export function accessTests(stage: Stage): void {
  test("a user is added by keyboard, sees permission errors, is warned of a lock-out, and is deleted", async () => {
    const page = await stage.open("#/access");
    await button(page, "Add user").press("Enter");
    await page.getByRole("dialog").locator("input:focus").waitFor();
    for (const text of ["carol", "carol-secret"]) {
      await page.keyboard.type(text);
      await page.keyboard.press("Tab");
    }
    await page.keyboard.type("carol-secret\n");
    await confirm(page, "Add", "kontiki users add carol");
    await focusOf(page).toBe("Add user");
    await rowsOf(page, "Users").toContainEqual(row("carol"));
    await stage.checkAccess(page);

    const hers = await stage.visit("#/access/acls");
    await logIn(hers, "carol");
    await textOf(hers.locator(".empty")).toMatch(
      /carol is not authorized to view ACLs[^]*DESCRIBE[^]*kontiki acls add --allow carol/,
    );

    const allow = async (operation: string) => {
      await button(page, "Add ACLs").click();
      await field(page, "Purpose").selectOption("Operations on the cluster");
      await page.getByRole("checkbox", { name: operation, exact: true }).check();
      if (operation === "alter") await stage.checkAccess(page);
      await button(page, "Preview").click();
      await confirm(page, "Add", `kontiki acls add --allow carol --operation ${operation} --cluster`);
    };
    await link(page, "ACLs of carol").click();
    await allow("describe");
    await rowsOf(hers, "ACLs").toContainEqual(["User:carol", "allow describe", "cluster"]);
    await textOf(hers.locator(".card")).toContain(
      "carol is not authorized to change ACLs. This requires the permission ALTER",
    );
    expect(await hers.locator("main button").count()).toBe(0);

    await allow("alter");
    await rowsOf(page, "ACLs").toEqual([row("User:carol", "allow alter, describe", "cluster")]);
    await stage.checkAccess(page);
    await button(hers, "Remove allow User:carol on cluster").click();
    await button(hers, "Preview").click();
    await textOf(hers.getByRole("dialog")).toContain("This locks you out");
    expect(await button(hers, "Remove").isDisabled()).toBe(true);
    await field(hers, /Type carol/).fill("carol");
    await stage.checkAccess(hers);
    await confirm(hers, "Remove", "kontiki acls delete --allow User:carol --operation alter,describe --cluster");
    await textOf(hers.locator(".empty")).toContain("carol is not authorized to view ACLs");

    await link(page, "Users").click();
    await button(page, "Delete carol").click();
    await confirm(page, "Delete", "kontiki users delete carol");
    await textOf(page.locator(".empty")).toBe("No users yet");
  });

  test("quotas and broker settings are entered with units, and are read-only if changes are disabled", async () => {
    const page = await stage.open("#/access/quotas");
    await button(page, "Set quotas").click();
    await page.getByRole("textbox", { name: "User" }).fill("shop");
    await field(page, "Produce").fill("10 MiB");
    await field(page, "Fetch").fill("2MiB/s");
    await page.keyboard.press("Enter");
    await confirm(page, "Set", "kontiki quotas set --user shop --produce 10MiB --fetch 2MiB");
    await rowsOf(page, "Quotas").toEqual([row("user shop", "produce 10 MiB/s fetch 2 MiB/s")]);
    await stage.checkAccess(page);
    await button(page, "Change user shop").click();
    await field(page, "Fetch").fill("");
    await page.keyboard.press("Enter");
    await confirm(page, "Set", "kontiki quotas set --user shop --fetch none");

    await link(page, "Cluster").click();
    await link(page, "Settings of broker 2").click();
    await page.getByLabel("Find a setting").fill("log.roll.ms");
    await button(page, "Change log.roll.ms").click();
    await field(page, "log.roll.ms").fill("3d");
    await page.keyboard.press("Enter");
    await confirm(page, "Change", "kontiki brokers alter --broker 2 --config 'log.roll.ms=3d'");
    await page.getByLabel("Find a setting").fill("");
    await rowsOf(page, "Settings").toContainEqual(row("log.roll.ms", "259200000 3 d", "this broker"));
    await rowsOf(page, "Settings").toContainEqual(["node.id", "2", "node's file", "requires a restart"]);
    await stage.checkAccess(page);

    const server = await startConsole(stage.cluster.brokers, { changes: false });
    stage.atEnd(() => server.close());
    const shown = await stage.visit(`${server.url}/#/access/quotas`);
    await rowsOf(shown, "Quotas").toEqual([["user shop", "produce 10 MiB/s"]]);
    expect(await shown.locator("main button").count()).toBe(0);
    await shown.goto(`${server.url}/#/brokers/2`);
    await rowsOf(shown, "Settings").toContainEqual(row("log.roll.ms"));
    expect(await shown.locator("main [aria-haspopup]").count()).toBe(0);

    await button(page, "Reset log.roll.ms").click();
    await confirm(page, "Reset", "kontiki brokers alter --broker 2 --remove-config log.roll.ms");
    await rowsOf(page, "Settings").not.toContainEqual(row("log.roll.ms"));
    await page.goto(`${stage.url()}/#/access/quotas`);
    await button(page, "Remove user shop").click();
    await confirm(page, "Remove", "kontiki quotas delete --user shop");
    await textOf(page.locator(".empty")).toBe("No quotas yet");
  });
}
