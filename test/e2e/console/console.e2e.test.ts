/**
 * The console in a real browser. All tests run from this file, so that they share one browser and one cluster. They are
 * defined in separate files by subject.
 */
import { accessTests } from "./access.js";
import { changeTests } from "./changes.js";
import { faultTests } from "./faults.js";
import { groupTests } from "./groups.js";
import { quorumTests } from "./quorum.js";
import { recordsTests } from "./records.js";
import { schemaTests } from "./schemas.js";
import { shellTests } from "./shell.js";
import { browserSuite } from "./suite.js";
import { topicTests } from "./topics.js";

browserSuite(
  shellTests,
  topicTests,
  groupTests,
  recordsTests,
  schemaTests,
  changeTests,
  accessTests,
  // These tests run last, because they kill nodes.
  quorumTests,
  faultTests,
);
