/** The Chromium installed on this machine, driven by playwright-core, which does not bundle a browser. */
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { type Browser, chromium } from "playwright-core";

const NAMES = ["chromium", "chromium-browser", "google-chrome"] as const;

/** Null if Chromium is not installed. */
export const CHROMIUM =
  (process.env["PATH"] ?? "")
    .split(delimiter)
    .flatMap((folder) => NAMES.map((name) => join(folder, name)))
    .find((path) => existsSync(path)) ?? null;

/** The browser can reach only loopback: updates, sync and name resolution are disabled. */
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
