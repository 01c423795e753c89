/** How a Disk resolves names under Windows and POSIX path rules. Both are tested on every platform. */
import * as path from "node:path";
import { describe, expect, test } from "vitest";
import {
  isCaseInsensitive,
  resolvePath,
  withSlashes,
  type DiskRoot,
} from "../../../src/platform/host/disk/portable-path-mapping.js";
import { absolutePath } from "../../../src/platform/host/process/args-env-stdio.js";

const posix: DiskRoot = { rules: path.posix, directory: "/srv/kontiki" };
const windows: DiskRoot = { rules: path.win32, directory: "C:\\data\\kontiki" };

test.each([
  [posix, "orders-0/00000000000000000000.log", "/srv/kontiki/orders-0/00000000000000000000.log"],
  [windows, "orders-0/00000000000000000000.log", "C:\\data\\kontiki\\orders-0\\00000000000000000000.log"],
  [windows, ".", "C:\\data\\kontiki"],
  // Mixed separators: `log.dirs` as configured, plus the components that the program appends.
  [windows, "D:\\logs/node-1/orders-0", "D:\\logs\\node-1\\orders-0"],
  [{ rules: path.win32, directory: "D:\\" }, "orders-0", "D:\\orders-0"],
  [{ rules: path.posix, directory: "/" }, "orders-0", "/orders-0"],
])("%o resolves %s to %s", (root, name, place) => expect(resolvePath(root, name)).toBe(place));

test.each([
  [posix, "../kontiki-2/orders-0"],
  [windows, "../kontiki-2/orders-0"],
  [windows, "..\\..\\Windows"],
  [windows, "D:orders-0"], // Relative to the current directory of another drive.
])("%o rejects a name that escapes the root: %s", (root, name) => expect(resolvePath(root, name)).toBeNull());

test("a file's directory is the part before its last slash, on Windows too", () => {
  const file = withSlashes(windows, resolvePath(windows, "orders-0/1.log") ?? "");
  expect(file).toBe("C:/data/kontiki/orders-0/1.log");
  expect(resolvePath(windows, file.slice(0, file.lastIndexOf("/")))).toBe("C:\\data\\kontiki\\orders-0");
  // On POSIX, a backslash is an ordinary character in a name.
  expect(withSlashes(posix, "/srv/a\\b")).toBe("/srv/a\\b");
});

test.each(["con.events-0", "aux.x-12", "nul-0", "com1.a-0", `${"t".repeat(249)}-0`])(
  "on Windows, the directory %s gets the namespaced form, which has no device names or length limit",
  (folder) => {
    const place = resolvePath(windows, `${folder}/00000000000000000000.timeindex`) ?? "";
    expect(path.win32.toNamespacedPath(place)).toBe(
      `\\\\?\\${windows.directory}\\${folder}\\00000000000000000000.timeindex`,
    ); // node:fs applies toNamespacedPath to every path.
  },
);

test("a file URL path like /C:/ names a drive on Windows, and an ordinary directory elsewhere", () => {
  expect(absolutePath("/C:/kafka/jaas.conf", path.win32)).toBe("C:\\kafka\\jaas.conf");
  expect(absolutePath("/C:/kafka/jaas.conf", path.posix)).toBe("/C:/kafka/jaas.conf");
});

describe("whether a disk ignores letter case", () => {
  const disk = (names: readonly string[], ignoring: boolean) => (asked: string) => {
    const at = names.findIndex((name) => (ignoring ? name.toLowerCase() === asked.toLowerCase() : name === asked));
    return at < 0 ? null : String(at);
  };

  test("is detected by looking up an existing directory in a different case", () => {
    const names = ["/Users", "/Users/ann", "/Users/ann/data"];
    const root = { rules: path.posix, directory: "/Users/ann/data/node-1" }; // This directory does not exist yet.
    expect(isCaseInsensitive(root, disk(names, true), false)).toBe(true);
    expect(isCaseInsensitive(root, disk(names, false), true)).toBe(false);
    // DATA is a different directory here.
    expect(isCaseInsensitive(root, disk([...names, "/Users/ann/DATA"], false), true)).toBe(false);
  });

  test("falls back to the platform's default if no directory name can be tested", () => {
    expect(isCaseInsensitive({ rules: path.posix, directory: "/1/2" }, disk(["/1", "/1/2"], false), true)).toBe(true);
    expect(isCaseInsensitive({ rules: path.win32, directory: "D:\\" }, disk([], true), true)).toBe(true);
  });
});
