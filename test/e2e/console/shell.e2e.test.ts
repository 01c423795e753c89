/** The gate's part of console.e2e.test.ts: the page loads, is accessible, and enforces permissions. */
import { shellTests } from "./shell.js";
import { browserSuite } from "./suite.js";

browserSuite(shellTests);
