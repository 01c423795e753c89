import { spawn } from "node:child_process";

const OPENERS: { readonly [platform in NodeJS.Platform]?: string } = { darwin: "open", win32: "explorer" };

/** Does nothing on a machine without a desktop, so the caller must also print the URL. */
export function openInBrowser(url: string): void {
  spawn(OPENERS[process.platform] ?? "xdg-open", [url], { stdio: "ignore", detached: true })
    .on("error", () => undefined)
    .unref();
}
