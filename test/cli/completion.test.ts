/** The completions offered at the cursor. test/e2e/completion.e2e.test.ts tests them in real shells. */
import { expect, test } from "vitest";
import { cursorContext } from "../../src/cli/completion/cursor-context.js";
import { candidateLines } from "../../src/cli/completion/shells.js";
import { splitWords } from "../../src/cli/completion/split-words.js";
import { makeProgram } from "../../src/cli/program.js";

const program = makeProgram();
const place = (line: string, environment = {}) => cursorContext(program, splitWords(line).words, environment);
function offered(line: string) {
  const { expected } = place(line);
  return expected.kind === "words" ? expected.candidates.map(({ word }) => word) : expected.kind;
}

test.each([
  ["dev --coordination ", ["raft", "zookeeper"]],
  ["dev --coordination=z", ["raft", "zookeeper"]],
  ["compare --profile ", ["equal", "shipped"]],
  ["consume orders --offset ", ["beginning", "latest"]],
  ["completion ", ["bash", "zsh", "fish"]],
  ["help voters ", ["list", "set", "add", "remove", "help"]],
  ["consume ", "topics"],
  ["consume --from -1h -K : --json ", "topics"],
  ["topics delete ", "topics"],
  ["groups reset billing --topic ", "topics"],
  ["groups delete a b ", "groups"],
  ["acls add --group ", "groups"],
  ["schemas check ", "subjects"],
  ["schemas check orders-value ", "files"],
  ["produce orders --schema ", "subjects"],
  ["produce --schema --create ", "topics"],
  ["node --config ", "files"],
  ["produce orders --file ", "files"],
  ["dev --data ", "folders"],
  ["topics create ", []],
  ["topics create a --config ", []],
  ["users delete ", []],
  ["nonsense ", []],
])("shell completion offers the expected words after <%s>", (line, words) => expect(offered(line)).toEqual(words));

test("both long names of an option are offered, and nothing that is hidden", () => {
  expect(offered("consume orders -")).toEqual(expect.arrayContaining(["--offset", "--from", "--no-follow", "--help"]));
  expect(offered("consume -")).not.toContain("--from-beginning");
  expect(offered("")).not.toContain("__complete");
});

test("a newly added command is completed", () => {
  const more = makeProgram();
  more.command("novel <topic>").option("-f, --input <file>");
  expect(cursorContext(more, ["novel", ""], {}).expected.kind).toBe("topics");
  expect(cursorContext(more, ["novel", "-f", ""], {}).expected.kind).toBe("files");
});

test("the cluster is taken from the command line, then the environment, then defaults to the local one", () => {
  const environment = { KONTIKI_BOOTSTRAP: "b:1" };
  expect(place("consume --bootstrap-server=a:1 ", environment).values.get("bootstrap")).toBe("a:1");
  expect(place("consume ", environment).values.get("bootstrap")).toBe("b:1");
  expect(place("consume ").values.get("bootstrap")).toContain("127.0.0.1:9092");
});

test("words are split as a shell does", () => {
  expect(splitWords(`a 'b c'd "e\\"\\t" f\\ g '' \\\n h`).words).toEqual(["a", "b cd", 'e"\\t', "f g", "", "h"]);
  expect(splitWords('a "b ')).toEqual({ words: ["a", "b "], isQuoted: true });
});

test("a name from the cluster never becomes a command, or a line of its own", () => {
  const names = ["$(id) x", "a\nb", "\x1b[2J"].map((word) => ({ word }));
  expect(candidateLines({ shell: "bash", line: "k ", replaced: "" }, names)).toEqual(["\\$\\(id\\)\\ x"]);
  expect(candidateLines({ shell: "bash", line: 'k "', replaced: "" }, names)).toEqual([]);
  expect(candidateLines({ shell: "fish", line: "k ", replaced: "" }, names)).toEqual(["$(id) x"]);
});
