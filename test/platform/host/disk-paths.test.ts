/** Where a Disk's names lie by the rules of Windows and of POSIX, both tried here. */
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
  [windows, "D:\\logs/node-1/orders-0", "D:\\logs\\node-1\\orders-0"], // `log.dirs` as it was given, and what the program adds
  [{ rules: path.win32, directory: "D:\\" }, "orders-0", "D:\\orders-0"],
  [{ rules: path.posix, directory: "/" }, "orders-0", "/orders-0"],
])("%o has %s at %s", (root, name, place) => expect(resolvePath(root, name)).toBe(place));

test.each([
  [posix, "../kontiki-2/orders-0"],
  [windows, "../kontiki-2/orders-0"],
  [windows, "..\\..\\Windows"],
  [windows, "D:orders-0"], // the current folder of another drive
])("%o lets no name lead out: %s", (root, name) => expect(resolvePath(root, name)).toBeNull());

test("a file's folder is what stands in front of its last slash, on Windows too", () => {
  const file = withSlashes(windows, resolvePath(windows, "orders-0/1.log") ?? "");
  expect(file).toBe("C:/data/kontiki/orders-0/1.log");
  expect(resolvePath(windows, file.slice(0, file.lastIndexOf("/")))).toBe("C:\\data\\kontiki\\orders-0");
  expect(withSlashes(posix, "/srv/a\\b")).toBe("/srv/a\\b"); // a name like any other there
});

test.each(["con.events-0", "aux.x-12", "nul-0", "com1.a-0", `${"t".repeat(249)}-0`])(
  "Windows is given the folder %s in the form that knows neither devices nor a longest path",
  (folder) => {
    const place = resolvePath(windows, `${folder}/00000000000000000000.timeindex`) ?? "";
    expect(path.win32.toNamespacedPath(place)).toBe(
      `\\\\?\\${windows.directory}\\${folder}\\00000000000000000000.timeindex`,
    ); // what node:fs does to each path
  },
);

test("a file's address leads to its drive on Windows, and a folder may be called like one elsewhere", () => {
  expect(absolutePath("/C:/kafka/jaas.conf", path.win32)).toBe("C:\\kafka\\jaas.conf");
  expect(absolutePath("/C:/kafka/jaas.conf", path.posix)).toBe("/C:/kafka/jaas.conf");
});

describe("whether a disk ignores letter case", () => {
  const disk = (names: readonly string[], ignoring: boolean) => (asked: string) => {
    const at = names.findIndex((name) => (ignoring ? name.toLowerCase() === asked.toLowerCase() : name === asked));
    return at < 0 ? null : String(at);
  };

  test("is told by a folder that is found by its name in other letters", () => {
    const names = ["/Users", "/Users/ann", "/Users/ann/data"];
    const root = { rules: path.posix, directory: "/Users/ann/data/node-1" }; // not there yet
    expect(isCaseInsensitive(root, disk(names, true), false)).toBe(true);
    expect(isCaseInsensitive(root, disk(names, false), true)).toBe(false);
    expect(isCaseInsensitive(root, disk([...names, "/Users/ann/DATA"], false), true)).toBe(false); // another folder
  });

  test("is believed of the system where nothing tells", () => {
    expect(isCaseInsensitive({ rules: path.posix, directory: "/1/2" }, disk(["/1", "/1/2"], false), true)).toBe(true);
    expect(isCaseInsensitive({ rules: path.win32, directory: "D:\\" }, disk([], true), true)).toBe(true);
  });
});
