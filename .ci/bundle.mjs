// The second step of the build: `kontiki/testing` and `kontiki/queue` as a few files, in place of the hundreds that tsc has written. Each test file of a user loads them anew, and most of
// that time goes into finding and compiling modules one by one. Nodes and `kontiki` itself run on the files of tsc, so that their stack traces and deep imports stay.
// Then the console's page.
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, isAbsolute, resolve } from "node:path";
import { writeForwarders } from "./forward.mjs";

const root = resolve(import.meta.dirname, "..");
rmSync(resolve(root, "dist/_virtual"), { recursive: true, force: true }); // helpers of transpile.mjs, whose files tsc has replaced
writeForwarders();
const bundler = await import("rolldown").catch((error) => {
  console.error(
    `the console has no page, and kontiki/testing and kontiki/queue load more slowly, since the bundler does not run here: ${error.message.split("\n")[0]}`,
  );
  process.exit();
});
for (const entry of ["testing", "queue"]) {
  const { output } = await bundler.build({
    cwd: root,
    input: `src/${entry}.ts`,
    platform: "node",
    external: (name, importer) => importer !== undefined && !name.startsWith(".") && !isAbsolute(name),
    write: false,
    output: {
      format: "cjs",
      strict: true,
      comments: false,
      dynamicImportInCjs: false, // Jest refuses import() in CommonJS
      entryFileNames: `${entry}.js`,
      chunkFileNames: `${entry}-bundle/[name].js`,
    },
  });
  for (const { fileName, code } of output) {
    const file = resolve(root, "dist", fileName);
    if (existsSync(file) && readFileSync(file, "utf8") === code) continue; // a test may be reading it
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, code);
  }
}
await (await import("./page.mjs")).buildPage();
