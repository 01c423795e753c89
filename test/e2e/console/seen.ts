/** Helpers that wait for page content. They find elements by role and name, as a screen reader does. */
import type { Locator, Page } from "playwright-core";
import { expect } from "vitest";

/** Options for `expect.poll`. The timeout allows for the page's own polling interval. */
export const SOON = { timeout: 45_000, interval: 100 };

/** Waits until the cells of a table match. */
export const rowsOf = (page: Page, table: string) =>
  expect.poll(async () => {
    const rows = await page.getByRole("table", { name: table, exact: true }).locator("tbody tr").allInnerTexts();
    return rows.map((row) => row.split("\t").map((cell) => cell.replaceAll(/\s+/g, " ").trim()));
  }, SOON);

export const textOf = (locator: Locator) => expect.poll(async () => (await locator.allInnerTexts()).join("\n"), SOON);

/** The summary sentence at the top of a view. */
export const sentenceOf = (page: Page) => textOf(page.locator(".sentence").first());

export const focusOf = (page: Page) => textOf(page.locator(":focus"));

export const link = (page: Page, name: string | RegExp) => page.getByRole("link", { name, exact: true }).first();

export const row = (...cells: readonly unknown[]): unknown => expect.arrayContaining([...cells]);
