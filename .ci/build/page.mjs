// The console's page: src/console/page as the few files in dist/page that a node serves.
import { readdirSync, readFileSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { build } from "rolldown";

const root = resolve(import.meta.dirname, "../..");
const read = (path) => readFileSync(join(root, path), "utf8");

async function script(input, postBanner) {
  const { output } = await build({
    cwd: root,
    input: `src/console/page/${input}`,
    platform: "browser",
    tsconfig: join(root, "src/console/page/tsconfig.json"),
    write: false,
    output: { format: "iife", strict: true, minify: true, postBanner },
  });
  return output[0].code;
}

/** The template of `kontiki compare --watch`, which replaces FAILOVER_PAIRS with its recordings. */
async function failoverPage() {
  const code = await script("failover/main.tsx", `/*! Includes Preact.\n${read("node_modules/preact/LICENSE")}*/`);
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Raft and ZooKeeper side by side</title>
<link rel="icon" href="data:,">
<style>${styles((name) => /^(kit|quorum|failover)\//.test(name))}</style>
<script id="pairs" type="application/json">FAILOVER_PAIRS</script>
<script type="module">${code}</script>
</head>
<body><noscript>This page requires JavaScript.</noscript></body>
</html>
`;
}

/** @returns a map from the path in dist/ to the text */
export async function page() {
  const files = {
    "page.js": await script("main.tsx", "/*! Includes Preact: see LICENSE.txt */"),
    "page.css": styles((name) => !name.startsWith("failover/")),
    "icon.svg": read("src/console/page/icon.svg"),
    "LICENSE.txt": `page.js includes Preact (https://preactjs.com).\n\n${read("node_modules/preact/LICENSE")}`,
    "index.html": read("src/console/page/index.html"), // last: where it is, the rest is
  };
  return new Map([
    ["failover-page.html", await failoverPage()],
    ...Object.entries(files).map(([name, text]) => [`page/${name}`, text]),
  ]);
}

/** The wanted style sheets, those of the kit first, so that a view's own rules win. */
function styles(isWanted) {
  const names = readdirSync(join(root, "src/console/page"), { recursive: true })
    .map((name) => name.replaceAll("\\", "/"))
    .filter((name) => name.endsWith(".css") && !basename(name).startsWith(".") && isWanted(name))
    .sort();
  const isKit = (name) => name.startsWith("kit/");
  return [...names.filter(isKit), ...names.filter((name) => !isKit(name))]
    .map((name) => read(`src/console/page/${name}`))
    .join("\n");
}
