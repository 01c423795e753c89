// The console's page: src/console/page as the few files in dist/page that a node serves.
import { readdirSync, readFileSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { build } from "rolldown";

const root = resolve(import.meta.dirname, "../..");
const read = (path) => readFileSync(join(root, path), "utf8");

/** @returns a map from the path in dist/ to the text */
export async function page() {
  const { output } = await build({
    cwd: root,
    input: "src/console/page/main.tsx",
    platform: "browser",
    tsconfig: join(root, "src/console/page/tsconfig.json"),
    write: false,
    output: { format: "iife", strict: true, minify: true, postBanner: "/*! Includes Preact: see LICENSE.txt */" },
  });
  const files = {
    "page.js": output[0].code,
    "page.css": styles(),
    "icon.svg": read("src/console/page/icon.svg"),
    "LICENSE.txt": `page.js includes Preact (https://preactjs.com).\n\n${read("node_modules/preact/LICENSE")}`,
    "index.html": read("src/console/page/index.html"), // last: where it is, the rest is
  };
  return new Map(Object.entries(files).map(([name, text]) => [`page/${name}`, text]));
}

/** All style sheets, those of the kit first, so that a view's own rules win. */
function styles() {
  const names = readdirSync(join(root, "src/console/page"), { recursive: true })
    .map((name) => name.replaceAll("\\", "/"))
    .filter((name) => name.endsWith(".css") && !basename(name).startsWith("."))
    .sort();
  const isKit = (name) => name.startsWith("kit/");
  return [...names.filter(isKit), ...names.filter((name) => !isKit(name))]
    .map((name) => read(`src/console/page/${name}`))
    .join("\n");
}
