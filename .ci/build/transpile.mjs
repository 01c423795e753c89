// The build of `npm start` in a clone without the tools, which spares the download of a compiler: a file in dist/ for
// each module, as tsc writes them, and the console's page. It declares no types.
import { join, resolve } from "node:path";
import { build } from "rolldown";
import { filesIn, hashOfInputs, isBuiltFrom, markBuiltFrom, replaceDist } from "./dist.mjs";
import { page } from "./page.mjs";

const root = resolve(import.meta.dirname, "../..");
const inputs = hashOfInputs("transpiled");

export const isBuilt = () => isBuiltFrom(inputs);

export async function transpile() {
  const sources = filesIn(join(root, "src")).filter(
    (name) => name.endsWith(".ts") && !/^console\/page\/|(^|\/)\.|\.d\.ts$/.test(name),
  );
  const { output } = await build({
    cwd: root,
    input: sources.map((name) => join(root, "src", name)),
    platform: "node",
    plugins: [eachFileAlone()],
    makeAbsoluteExternalsRelative: false,
    treeshake: false,
    logLevel: "silent",
    write: false,
    output: {
      format: "cjs",
      strict: true,
      preserveModules: true,
      preserveModulesRoot: "src",
      dynamicImportInCjs: false,
      paths: (id) => id.replace(/#\d+$/, ""),
    },
  });
  replaceDist(new Map([...output.map(({ fileName, code }) => [fileName, code]), ...(await page())]));
  markBuiltFrom(inputs);
}

/**
 * Follows no import, so that each file works beside those of tsc: the full build replaces them one by one, perhaps under a running cluster. Each import gets a
 * number, or the bundler would sort a file's imports by where it first saw them.
 */
function eachFileAlone() {
  let count = 0;
  return {
    name: "each-file-alone",
    resolveId: (name, importer) => (importer === undefined ? null : { id: `${name}#${count++}`, external: true }),
  };
}
