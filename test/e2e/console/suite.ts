import { afterAll, afterEach, beforeAll, describe, expect } from "vitest";
import { CHROMIUM } from "./browser.js";
import { Stage } from "./stage.js";

/** Runs groups of tests in order, with one browser and one cluster. */
export function browserSuite(...groups: readonly ((stage: Stage) => void)[]): void {
  if (CHROMIUM === null) console.warn("the console's browser tests are skipped: there is no chromium on PATH");

  describe.skipIf(CHROMIUM === null)("the console in a browser", () => {
    const stage = new Stage();
    beforeAll(() => stage.start());
    afterEach(async () => expect(await stage.closePages()).toEqual([]));
    afterAll(() => stage.close());
    for (const addTests of groups) addTests(stage);
  });
}
