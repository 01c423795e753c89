/**
 * Golden vectors: bytes written by Apache Kafka. They are stored compressed under test/fixtures/golden, with a
 * `.gz` suffix. KONTIKI_GOLDEN selects another directory with the same layout (plain or compressed). Its vectors may
 * have other values, so tests must read expected values from the vectors instead of hard-coding them.
 * `npm run kafka:record` records them, and test/harness/kafka-release describes each format.
 *
 *   goldenLines("requests/00-produce.ndjson")   one object per line
 *   goldenJson("hashes.json")                   one object
 *   goldenFile("disk/txn-0/00000000000000000000.log")
 *   goldenList("requests")                      sorted file names in a directory, without `.gz`
 *   goldenFolders("disk/broker")                sorted names of subdirectories
 */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";

const FIXTURES = join(__dirname, "fixtures");
const ROOT = process.env["KONTIKI_GOLDEN"] ?? join(FIXTURES, "golden");

/** The bytes of a file. @param path relative to the golden directory */
export function goldenFile(path: string): Buffer {
  return read(join(ROOT, path));
}

/**
 * Kafka's own declarations, `messages.json` and `internal-records.json`. They are not vectors, so KONTIKI_GOLDEN does
 * not apply to them.
 */
export function kafkaDeclarations<Shape>(name: "messages.json" | "internal-records.json"): Shape {
  return JSON.parse(read(join(FIXTURES, name)).toString("utf8")) as Shape; // the caller knows the file's layout
}

/**
 * Integers of 16 or more digits are returned as strings, because JSON.parse would round them. Use `goldenNumber` to
 * compare numbers.
 */
export function goldenJson<Shape>(path: string): Shape {
  return parse(goldenFile(path).toString("utf8")) as Shape; // the caller knows the file's layout
}

/** Returns one object per line. Large integers are handled as in `goldenJson`. */
export function goldenLines<Line>(path: string): readonly Line[] {
  const text = goldenFile(path).toString("utf8").trimEnd();
  return text === "" ? [] : text.split("\n").map((line) => parse(line) as Line); // the caller knows the file's layout
}

/** Converts an integer to a bigint, whether it was parsed as a number or as a string. */
export function goldenNumber(value: number | string): bigint {
  return BigInt(value);
}

/** The sorted file names in a directory, without `.gz`. */
export function goldenList(folder: string): readonly string[] {
  return entries(folder)
    .filter((entry) => entry.isFile())
    .map((entry) => entry.name.replace(/\.gz$/, ""));
}

/** The sorted names of a directory's subdirectories. */
export function goldenFolders(folder: string): readonly string[] {
  return entries(folder)
    .filter((entry) => entry.isDirectory())
    .map((entry) => entry.name);
}

function entries(folder: string) {
  return readdirSync(join(ROOT, folder), { withFileTypes: true }).sort((a, b) => (a.name < b.name ? -1 : 1));
}

function read(path: string): Buffer {
  return existsSync(path) ? readFileSync(path) : gunzipSync(readFileSync(`${path}.gz`));
}

const TOKEN = /"(?:[^"\\]|\\.)*"|-?\d+(?:\.\d+)?(?:[eE][-+]?\d+)?/g;

function parse(text: string): unknown {
  return JSON.parse(text.replace(TOKEN, (token) => (/^-?\d{16,}$/.test(token) ? `"${token}"` : token)));
}
