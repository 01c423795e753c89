/** Configures VitePress to render the manual as GitHub does. This file runs in the copy that ../site.mjs makes. */
import { cpSync, readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { fileURLToPath } from "node:url";
import { slug } from "github-slugger";
import { search } from "./search.mjs";

const SOURCE = fileURLToPath(new URL("..", import.meta.url));

const sitePath = (path) => path.replace(/(^|\/)README\.md/, "$1index.md").replace(".github/", "github/");

/** The sidebar has the sections of docs/README.md, and the first link of each list item. */
function sidebar() {
  const [, ...sections] = readFileSync(join(SOURCE, "docs/README.md"), "utf8").split(/^## /m);
  return sections.map((section, index) => ({
    text: section.split(/\r?\n/)[0],
    collapsed: index > 0,
    items: [...section.matchAll(/^- \[(.+?)\]\((.+?)\)/gm)].map(([, text, link]) => ({
      text,
      link: posix.join("/docs", sitePath(link)),
    })),
  }));
}

/** Linked files other than pages. They are published with the suffix .txt, so that browsers display them. */
const linkedFiles = new Set();

function rewriteLink(token, page) {
  const href = token.attrGet("href");
  if (/^(\w+:|#)/.test(href)) return;
  if (/\.md(#|$)/.test(href)) return token.attrSet("href", sitePath(href));
  linkedFiles.add(posix.join(posix.dirname(page), href));
  token.attrSet("href", `${href}.txt`);
}

function githubMarkdown(md) {
  md.core.ruler.push("github", ({ tokens, env }) => {
    for (const token of tokens.flatMap(({ children }) => children ?? [])) {
      if (token.type === "link_open") rewriteLink(token, env.relativePath);
      if (token.type === "code_inline") token.attrSet("v-pre", ""); // Vue would evaluate {{ … }}
    }
  });
}

export default {
  title: "Kontiki",
  description: "A Kafka-compatible distributed log in TypeScript",
  rewrites: sitePath,
  ignoreDeadLinks: "localhostLinks",
  head: [["link", { rel: "icon", href: "data:," }]],
  markdown: { anchor: { slugify: (title) => slug(title) }, attrs: { disable: true }, config: githubMarkdown },
  themeConfig: {
    nav: [
      { text: "Tutorial", link: "/docs/start/tutorial" },
      { text: "Manual", link: "/docs/" },
      { text: "Troubleshooting", link: "/docs/operate/troubleshooting" },
      // main.mjs adds this page after the build. With a target, the router leaves the link to the browser.
      { text: "Raft and ZooKeeper side by side", link: "/failover.html", target: "_self" },
    ],
    sidebar: sidebar(),
    outline: [2, 3],
    search,
  },
  vite: { build: { chunkSizeWarningLimit: 2_000 } },
  buildEnd({ outDir }) {
    for (const file of linkedFiles) cpSync(join(SOURCE, file), join(outDir, `${file}.txt`));
  },
};
