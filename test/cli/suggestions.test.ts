import { expect, test } from "vitest";
import { aimSuggestions } from "../../src/cli/output/suggested-command-bootstrap-flag.js";
import { makeProgram } from "../../src/cli/program.js";

const program = makeProgram();
const aimed = (text: string, bootstrap = "k:1", implicit: string | null = null) =>
  aimSuggestions(text, { bootstrap, implicit, takesBootstrap: (words) => program.takesBootstrap(words) });

test.each([
  [
    'see "kontiki check" or "kontiki voters"',
    'see "kontiki check --bootstrap k:1" or "kontiki voters --bootstrap k:1"',
  ],
  ['"kontiki brokers unregister 3"', '"kontiki brokers unregister 3 --bootstrap k:1"'],
  [`"kontiki groups describe 'a"b'"`, `"kontiki groups describe 'a"b' --bootstrap k:1"`],
  ['"kontiki topics describe -- -x"', '"kontiki topics describe --bootstrap k:1 -- -x"'],
])("--bootstrap is added to the suggested command in %s", (text, expected) => expect(aimed(text)).toBe(expected));

test.each([
  '"kontiki status --bootstrap other:1"',
  '"kontiki topics give-up --help"',
  '"kontiki dev"',
  '"kontiki takeover finish"',
  '"kontiki quorum recover"',
  '"kontiki backup list --from /b"',
  "kontiki status",
])("--bootstrap is not added to the suggestion %s", (text) => expect(aimed(text)).toBe(text));

test("a suggested command gets the default address only if the environment names another cluster", () => {
  expect(aimed('"kontiki status"', "localhost:9092")).toBe('"kontiki status"');
  expect(aimed('"kontiki status"', "localhost:9092", "prod:9092")).toBe('"kontiki status --bootstrap localhost:9092"');
});
