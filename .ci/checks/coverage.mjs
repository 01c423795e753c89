// `npm run coverage -- [TESTS...] [SOURCES...] [VITEST OPTIONS...]`. Paths in test/ select tests of any kind; without
// one, the quick tests run. Paths in src/ limit the report.
import { spawnSync } from "node:child_process";
import { existsSync, statSync } from "node:fs";
import { relative, sep } from "node:path";

const options = [];
let hasTests = false;
for (const argument of process.argv.slice(2)) {
  const path = relative(".", argument).replaceAll(sep, "/");
  const [top] = path.split("/");
  hasTests ||= top === "test" || argument.startsWith("--project");
  if (top !== "src") options.push(argument);
  else if (existsSync(path)) options.push(`--coverage.include=${path}${statSync(path).isFile() ? "" : "/**/*.ts?(x)"}`);
  else {
    console.error(`${argument} does not exist: name a file or directory in src/`);
    process.exit(2);
  }
}
if (!hasTests) options.push("--project=quick*");

const vitest = ["node_modules/vitest/vitest.mjs", "run", "--config=test/vitest.config.mts", "--coverage.enabled=true"];
const { status } = spawnSync(process.execPath, [...vitest, ...options], { stdio: "inherit" });
if (status === 0) console.log("The report is in coverage/index.html");
process.exit(status ?? 1);
