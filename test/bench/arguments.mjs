/** Options of the benchmarks: --help prints what stands at the top of the script, and what is typed wrong is one line. */
import { readFileSync } from "node:fs";
import { parseArgs as parse } from "node:util";

function usage() {
  const source = readFileSync(process.argv[1], "utf8");
  const [comment = ""] = /^(?:\/\*\*[^]*?\*\/|(?:\/\/.*\n)+)/.exec(source) ?? [];
  return comment
    .replace(/^\/\*\*\s?|\s*\*\/$/g, "")
    .replace(/^ ?(?:\*|\/\/) ?/gm, "")
    .trim();
}

if (process.argv.slice(2).some((one) => one === "--help" || one === "-h")) {
  console.log(usage());
  process.exit(0);
}

export function fail(message) {
  console.error(message);
  process.exit(2);
}

/** @param {import("node:util").ParseArgsConfig} config */
export function parseArgs(config) {
  try {
    return parse(config);
  } catch (error) {
    console.error(`${error.message.split(". ")[0]}\n\n${usage()}`);
    process.exit(2);
  }
}

/** Returns the names that an option lists, in the order of `known`. */
export function selection(options, option, known) {
  const names = options[option].split(",");
  for (const name of names) if (!known.includes(name)) fail(`--${option}: "${name}" is not one of ${known.join(", ")}`);
  return known.filter((name) => names.includes(name));
}
