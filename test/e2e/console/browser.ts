/** The machine's Chromium, driven by playwright-core, which has no browser of its own. */
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { type Browser, chromium } from "playwright-core";

const NAMES = ["chromium", "chromium-browser", "google-chrome"] as const;

/** Null where there is none. */
export const CHROMIUM =
  (process.env["PATH"] ?? "")
    .split(delimiter)
    .flatMap((folder) => NAMES.map((name) => join(folder, name)))
    .find((path) => existsSync(path)) ?? null;

/** It reaches loopback and nothing else: no updates, no sync, and no name resolves. */
export function launchBrowser(): Promise<Browser> {
  if (CHROMIUM === null) throw new Error("there is no chromium on PATH");
  return chromium.launch({
    executablePath: CHROMIUM,
    args: [
      ...["--disable-gpu", "--disable-quic", "--no-first-run", "--no-proxy-server"],
      ...["--disable-background-networking", "--disable-component-update", "--disable-sync"],
      "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
    ],
  });
}
