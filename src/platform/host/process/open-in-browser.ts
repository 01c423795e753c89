import { spawn } from "node:child_process";
import { pathToFileURL } from "node:url";

const OPENERS: { readonly [platform in NodeJS.Platform]?: string } = { darwin: "open", win32: "explorer" };

export const fileUrl = (path: string): string => pathToFileURL(path).href;

/** Does nothing on a machine without a desktop, so the caller must also print the URL. */
export function openInBrowser(url: string): void {
  spawn(OPENERS[process.platform] ?? "xdg-open", [url], { stdio: "ignore", detached: true })
    .on("error", () => undefined)
    .unref();
}
