/**
 * The subset of console.e2e.test.ts that runs in the CI gate: the page loads, is accessible, and enforces permissions.
 */
import { shellTests } from "./shell.js";
import { browserSuite } from "./suite.js";

browserSuite(shellTests);
