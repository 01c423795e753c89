/** Runs the tests in docs/develop/testing.md and docs/develop/test-examples.md. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Kafka, logLevel } from "kafkajs";
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from "vitest";
import { startTestCluster } from "../../../src/testing.js";
// imported here so that compilation does not count toward the first test's timeout
import "../../../src/testing/kit/test-cluster.js";

const IMPORTED = { Kafka, logLevel, startTestCluster, afterAll, afterEach, beforeAll, expect, test, vi };
const page = (name: string) => readFileSync(join(__dirname, "../../../docs/develop", name), "utf8");

/** Runs the code blocks of a section, with only the names that they import in scope. */
function run(section: string): void {
  const code = [...section.matchAll(/^```js\n([^]*?)^```$/gm)].map(([, block]) => block).join("\n");
  const imports = /^import \{ (.*) \} from .*$/gm;
  const names = [...code.matchAll(imports)].flatMap(([, some = ""]) => some.split(", "));
  const values = names.map((name) => Object.entries(IMPORTED).find(([known]) => known === name)?.[1]);
  new Function(...names, `"use strict";${code.replace(imports, "")}`)(...values);
}

const first = page("testing.md");
const ten = page("test-examples.md");

describe("the first code example in testing.md", () => run(first));
describe("the example tests in test-examples.md", () => run(ten));
test("test-examples.md contains ten example tests", () => expect(ten.match(/^test\(/gm)).toHaveLength(10));
