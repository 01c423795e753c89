/** Puts a table into its place in a page. `npm run bench -- limits | node test/bench/report/into-page.mjs docs/reference/measurements.md limits`; `npm run format` lays it out. */
import { readFileSync, writeFileSync } from "node:fs";
import { replaceBlock } from "./pages.mjs";

const [page, name] = process.argv.slice(2);
const table = readFileSync(0, "utf8").trim();
if (!table.includes("|")) throw new Error("no table has come");
writeFileSync(page, replaceBlock(readFileSync(page, "utf8"), name, table));
