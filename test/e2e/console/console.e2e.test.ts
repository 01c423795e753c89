/** The console in a real browser. All of it is one file, so that one browser and one cluster serve it; the tests stand in files by subject. */
import { afterAll, afterEach, beforeAll, describe, expect } from "vitest";
import { accessTests } from "./access.js";
import { CHROMIUM } from "./browser.js";
import { changeTests } from "./changes.js";
import { faultTests } from "./faults.js";
import { groupTests } from "./groups.js";
import { quorumTests } from "./quorum.js";
import { recordsTests } from "./records.js";
import { schemaTests } from "./schemas.js";
import { shellTests } from "./shell.js";
import { Stage } from "./stage.js";
import { topicTests } from "./topics.js";

if (CHROMIUM === null) console.warn("the console's browser tests are skipped: there is no chromium on PATH");

describe.skipIf(CHROMIUM === null)("the console in a browser", () => {
  const stage = new Stage();
  beforeAll(() => stage.start());
  afterEach(async () => expect(await stage.closePages()).toEqual([]));
  afterAll(() => stage.close());

  shellTests(stage);
  topicTests(stage);
  groupTests(stage);
  recordsTests(stage);
  schemaTests(stage);
  changeTests(stage);
  accessTests(stage);
  // Last, since they kill nodes.
  quorumTests(stage);
  faultTests(stage);
});
