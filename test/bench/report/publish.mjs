// Replaces the committed results of the scenarios in these files, and regenerates the figures of the README and of
// the manual. Without a file, it only regenerates them.
//
//   npm run bench -- publish [FILE.jsonl...]     several runs of a scenario count as rounds
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fail, parseArgs } from "../arguments.mjs";
import { committedResults, generatedFiles, RESULTS, ROOT, whyUnpublishable } from "./pages.mjs";
import { readResults } from "./recorder.mjs";
import { byScenario, formatResults } from "./results.mjs";

const { positionals: files } = parseArgs({ allowPositionals: true });
try {
  const scenarios = new Map([...committedResults(), ...byScenario(files.map(readResults))]);
  for (const [name, results] of scenarios) {
    const reason = whyUnpublishable(results);
    if (reason !== null) fail(`cannot publish ${name}: ${reason}`);
  }
  for (const [path, content] of Object.entries(generatedFiles(scenarios))) {
    if (content === null) rmSync(join(ROOT, path), { force: true });
    else writeFileSync(join(ROOT, path), content);
  }
  for (const [name, results] of scenarios) writeFileSync(join(RESULTS, `${name}.jsonl`), formatResults(results));
  console.log(`Published scenarios: ${[...scenarios.keys()].join(", ") || "none"}`);
} catch (error) {
  fail(error.message);
}
