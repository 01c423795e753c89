/** Puts a table into its place in a page. `node test/bench/limits.mjs | node test/bench/into-page.mjs docs/internals/benchmarks.md limits`; `npm run format` lays it out. */
import { readFileSync, writeFileSync } from "node:fs";

const [page, name] = process.argv.slice(2);
const begin = `<!-- ${name}: begin -->`;
const end = `<!-- ${name}: end -->`;
const before = readFileSync(page, "utf8");
const [from, to] = [before.indexOf(begin), before.indexOf(end)];
if (from < 0 || to < from) throw new Error(`${page} has no place for "${name}"`);
const table = readFileSync(0, "utf8").trim();
if (!table.includes("|")) throw new Error("no table has come");
writeFileSync(page, `${before.slice(0, from + begin.length)}\n${table}\n${before.slice(to)}`);
