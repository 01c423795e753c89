// `kontiki/testing` and `kontiki/queue` as a few files, in place of hundreds. Each test file of a user loads them anew,
// and most of that time goes into finding and compiling modules one by one. Nodes and `kontiki` itself run on the
// compiler's files, so that their stack traces and deep imports stay.
import { isAbsolute, resolve } from "node:path";
import { build } from "rolldown";

/** @returns a map from the path in dist/ to the text */
export async function bundles() {
  const files = new Map();
  for (const entry of ["testing", "queue"]) {
    const { output } = await build({
      cwd: resolve(import.meta.dirname, ".."),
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
    for (const { fileName, code } of output) files.set(fileName, code);
  }
  return files;
}
