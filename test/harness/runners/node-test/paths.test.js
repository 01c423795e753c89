// The package had no map of exports at first: every file in it could be imported.
import assert from "node:assert/strict";
import { readdirSync, statSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

const require = createRequire(import.meta.url);
const root = dirname(require.resolve("kontiki/package.json"));

test("every file resolves, and code also without its extension", () => {
  for (const name of readdirSync(root, { recursive: true })) {
    const file = join(root, name);
    if (name.startsWith("node_modules") || name.endsWith(".tsbuildinfo") || !statSync(file).isFile()) continue;
    assert.equal(require.resolve(`kontiki/${name}`), file);
    // The examples and the chart are not modules of the package, and no release without the map had them.
    if (!/^(docs.examples|deploy)\b/.test(name))
      assert.equal(require.resolve(`kontiki/${name.replace(/\.(js|json)$/, "")}`), file);
    assert.equal(import.meta.resolve(`kontiki/${name}`), pathToFileURL(file).href);
  }
});

test("all ways lead to the same startCluster", async () => {
  const { startCluster } = await import("kontiki");
  for (const path of ["", "/dist", "/dist/index", "/dist/app/cluster", "/dist/app/cluster.js"])
    assert.equal(require(`kontiki${path}`).startCluster, startCluster);
});
