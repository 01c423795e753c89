/** Commands that are given as advice. */
import { expect, test } from "vitest";
import { adviserFor, aimedAt, commandOn } from "../../../src/tools/common/suggested-commands.js";

const OTHER = "127.0.0.1:29092";

test("a command names its cluster once, unless that is the default one", () => {
  expect(aimedAt("localhost:9093", "kontiki status")).toBe("kontiki status");
  expect(aimedAt("kafka-1:9092", "kontiki status")).toBe("kontiki status --bootstrap kafka-1:9092");
  const { offer } = adviserFor(OTHER);
  expect(offer(`kontiki revive --bootstrap ${OTHER}`)).toBe(`"kontiki revive --bootstrap ${OTHER}"`);
  expect(offer("kontiki check")).toBe(`"kontiki check --bootstrap ${OTHER}"`);
  expect(adviserFor(null).offer("kontiki check")).toBe('"kontiki check"');
});

test("the console shows a risky last-resort command in typographic quotes, so it gets no copy button", () => {
  const command = "kontiki brokers unregister 3";
  expect(adviserFor(OTHER).lastResort(command)).toBe(`"${command} --bootstrap ${OTHER}"`);
  expect(adviserFor(OTHER, "console").lastResort(command)).toBe(`“${command} --bootstrap ${OTHER}”`);
});

test.each([
  ["billing", `billing --dry-run --bootstrap ${OTHER}`],
  ["-x", `--dry-run --bootstrap ${OTHER} -- -x`],
  ["it's -- a --help", `'it'\\''s -- a --help' --dry-run --bootstrap ${OTHER}`],
])("the name %s is passed as a single positional argument", (name, words) => {
  expect(aimedAt(OTHER, commandOn("groups delete", name, "--dry-run"))).toBe(`kontiki groups delete ${words}`);
});
