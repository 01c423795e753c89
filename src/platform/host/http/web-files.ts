/** Serves static files from one directory. Each is compressed in the thread pool, and cached until the file changes. */
import { createHash } from "node:crypto";
import * as fs from "node:fs/promises";
import * as path from "node:path";
import { promisify } from "node:util";
import * as zlib from "node:zlib";

export type Encoding = "br" | "gzip" | "identity";

export interface WebFile {
  readonly type: string;
  readonly etag: string;
  readonly bytes: Uint8Array;
}

const TYPES: ReadonlyMap<string, string> = new Map([
  [".html", "text/html; charset=utf-8"],
  [".js", "text/javascript; charset=utf-8"],
  [".css", "text/css; charset=utf-8"],
  [".txt", "text/plain; charset=utf-8"],
  [".svg", "image/svg+xml"],
]);
/** Levels 10 and 11 take ten times as long, which would delay the first visitor. */
const BROTLI_QUALITY = 9;

export class WebFiles {
  readonly #known = new Map<string, { readonly version: string; readonly file: Promise<WebFile> }>();

  constructor(readonly directory: string) {}

  /**
   * @param name the untrusted name from the request
   * @returns null if the file does not exist or has an unsupported type
   */
  async read(name: string, encoding: Encoding): Promise<WebFile | null> {
    const type = TYPES.get(path.extname(name));
    if (type === undefined || !/^\w[\w.-]*$/.test(name)) return null;
    const [file, key] = [path.join(this.directory, name), `${encoding} ${name.toLowerCase()}`];
    try {
      const { mtimeMs, size } = await fs.stat(file);
      const version = `${mtimeMs} ${size}`;
      let known = this.#known.get(key);
      if (known?.version !== version) this.#known.set(key, (known = { version, file: load(file, type, encoding) }));
      return await known.file;
    } catch {
      this.#known.delete(key);
      return null;
    }
  }
}

async function load(file: string, type: string, encoding: Encoding): Promise<WebFile> {
  const plain = await fs.readFile(file);
  const etag = `W/"${createHash("sha256").update(plain).digest("base64url").slice(0, 22)}"`;
  if (encoding === "identity") return { type, etag, bytes: plain };
  if (encoding === "gzip") return { type, etag, bytes: await promisify(zlib.gzip)(plain) };
  const params = { [zlib.constants.BROTLI_PARAM_QUALITY]: BROTLI_QUALITY };
  return { type, etag, bytes: await promisify(zlib.brotliCompress)(plain, { params }) };
}
