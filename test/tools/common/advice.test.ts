/** Commands that are given as advice. */
import { expect, test } from "vitest";
import { aimedAt, allAimedAt, commandOn } from "../../../src/tools/common/advice.js";

const OTHER = "127.0.0.1:29092";

test("a command names its cluster once, unless that is the default one", () => {
  expect(aimedAt("localhost:9093", "kontiki status")).toBe("kontiki status");
  expect(aimedAt("kafka-1:9092", "kontiki status")).toBe("kontiki status --bootstrap kafka-1:9092");
  expect(allAimedAt(OTHER, `"kontiki revive --bootstrap ${OTHER}", then "kontiki check"`)).toBe(
    `"kontiki revive --bootstrap ${OTHER}", then "kontiki check --bootstrap ${OTHER}"`,
  );
});

test.each([
  ["billing", `billing --dry-run --bootstrap ${OTHER}`],
  ["-x", `--dry-run --bootstrap ${OTHER} -- -x`],
  ["it's -- a --help", `'it'\\''s -- a --help' --dry-run --bootstrap ${OTHER}`],
])("the name %s stays a name", (name, words) => {
  expect(aimedAt(OTHER, commandOn("groups delete", name, "--dry-run"))).toBe(`kontiki groups delete ${words}`);
});
