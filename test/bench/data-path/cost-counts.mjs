/**
 * Prints what a record costs three nodes, in counts. Needs `npm run build`, and openssl for the second count.
 *
 *   node test/bench/data-path/cost-counts.mjs calls [DIST]      every function on a record's path, with its calls
 *   node test/bench/data-path/cost-counts.mjs off-heap [DIST]   off-heap bytes allocated per received byte, with TLS
 *
 * DIST is the dist directory of another build. --json prints the result for costs.e2e.test.ts.
 */
import { resolve } from "node:path";
import { fail, parseArgs } from "../arguments.mjs";
import { DIST } from "../lib/processes.mjs";
import { formatFunction, functionsPerRecord, offHeapPerByte, totalsOf } from "./record-cost.mjs";

const NODES = 3;

const isOwn = ({ file }) => !file.startsWith("node:");
const directoryOf = (one) => (isOwn(one) ? one.file.replace(/\/[^/]*$/, "") : "Node");

function formatTotals(name, some) {
  const { calls, functions } = totalsOf(some);
  return `${calls.toFixed(0).padStart(7)} calls of ${String(functions).padStart(4)} functions: ${name}`;
}

async function calls(dist) {
  const functions = await functionsPerRecord(NODES, dist);
  const directories = [...new Set(functions.map(directoryOf))]
    .map((directory) => [directory, functions.filter((one) => directoryOf(one) === directory)])
    .sort(([, a], [, b]) => totalsOf(b).calls - totalsOf(a).calls);
  const [own, all] = [totalsOf(functions.filter(isOwn)), totalsOf(functions)];
  return {
    counts: {
      ownFunctionsPerRecord: own.functions,
      ownCallsPerRecord: Math.round(own.calls),
      functionsPerRecord: all.functions,
      callsPerRecord: Math.round(all.calls),
    },
    functions: functions.map(formatFunction),
    summary: [
      ...directories.map(([directory, some]) => formatTotals(directory, some)),
      formatTotals("total without Node", functions.filter(isOwn)),
      formatTotals(`total on Node ${process.versions.node}`, functions),
    ],
  };
}

async function offHeap(dist) {
  const bytes = Number((await offHeapPerByte(NODES, dist)).toFixed(3));
  const summary = [`${bytes} off-heap bytes allocated per received byte on Node ${process.versions.node}`];
  return { counts: { offHeapBytesPerByte: bytes }, functions: [], summary };
}

const { values, positionals } = parseArgs({ allowPositionals: true, options: { json: { type: "boolean" } } });
const [name, dist = DIST] = positionals;
const count = new Map([
  ["calls", calls],
  ["off-heap", offHeap],
]).get(name);
if (count === undefined) fail('the first argument must be "calls" or "off-heap": see --help');

const result = await count(resolve(dist));
console.log(
  values.json
    ? JSON.stringify({ node: process.versions.node, ...result })
    : [...result.functions, ...result.summary].join("\n"),
);
