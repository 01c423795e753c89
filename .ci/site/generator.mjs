import { preview } from "vite";

export { build } from "vitepress";

/** Serves a built site on loopback. VitePress's own preview server would listen on all interfaces. */
export async function serve(outDir, port, base = "/") {
  const server = await preview({
    configFile: false,
    appType: "mpa",
    base,
    build: { outDir },
    preview: { host: "127.0.0.1", port },
  });
  return { url: server.resolvedUrls.local[0], close: () => server.close() };
}
