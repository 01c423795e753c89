// Prints the tables of result files, and writes them and a plot next to the first file.
//
//   npm run bench -- report FILE.jsonl...     several runs of a scenario count as rounds
import { fail, parseArgs } from "../arguments.mjs";
import { writeReport } from "./recorder.mjs";

const { positionals: files } = parseArgs({ allowPositionals: true });
if (files.length === 0) fail("name a result file, such as bench-results/NAME.jsonl");
try {
  console.log(writeReport(files));
} catch (error) {
  fail(error.message);
}
