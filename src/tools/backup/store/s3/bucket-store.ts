/**
 * A backup store in a bucket on any S3-compatible server. The client is in platform/host/object-store/s3.
 *
 *   profile.ts ──▶ endpoint.ts, credentials.ts             endpoint and credentials
 *   bucket-store.ts, upload.ts, download.ts ──▶ client.ts  signs (sign.ts), sends, retries (errors.ts)
 */
import { HttpClient } from "../../../../platform/host/http/client.js";
import { wallMs } from "../../../../platform/host/cross-process-monotonic-clock.js";
import { pause } from "../../../../platform/host/process/args-env-stdio.js";
import { nullOnError } from "../../../../client/cluster/errors.js";
import { type StoreOptions, wordsOf } from "../../../../platform/host/object-store/s3/options.js";
import {
  byKey,
  checkKey,
  getWhole,
  isKey,
  isRejected,
  type Range,
  type Store,
  type StoredObject,
  StoreError,
} from "../store.js";
import { ArchiveDetector, type Listed } from "./archive-detector.js";
import { S3Client } from "../../../../platform/host/object-store/s3/client.js";
import { credentialSource } from "../../../../platform/host/object-store/s3/credentials.js";
import { download } from "../../../../platform/host/object-store/s3/download.js";
import { S3Fault } from "../../../../platform/host/object-store/s3/errors.js";
import { type Environment, readProfile } from "../../../../platform/host/object-store/s3/profile.js";
import type { Fields } from "../../../../platform/host/object-store/s3/sign.js";
import { authoritiesOf, targetOf } from "../../../../platform/host/object-store/s3/endpoint.js";
import type { Surroundings } from "../../../../platform/host/object-store/s3/transport.js";
import { abortUpload, PART_BYTES, Upload } from "./upload.js";
import { elements, textOf } from "../../../../platform/host/object-store/s3/xml.js";

const STALL_MS = 60_000;

/** Overrides for tests. */
export type Tuning = Partial<Surroundings & { readonly stallMs: number; readonly partBytes: number }>;

/** @throws UsageError */
export function openBucket(
  location: string,
  options: StoreOptions,
  environment: Environment,
  tuning: Tuning = {},
): Store {
  const profile = readProfile(environment, options.s3Profile);
  const target = targetOf(location, options, environment, profile);
  const source = credentialSource(environment, profile, options.s3Profile !== undefined);
  const http = new HttpClient(tuning.stallMs ?? STALL_MS, authoritiesOf(options, environment, profile));
  const client = new S3Client(target, source, { http, wallMs, sleep: pause, note: () => undefined, ...tuning });
  return new BucketStore(
    client,
    new ArchiveDetector(client, tuning.wallMs ?? wallMs),
    tuning.partBytes ?? PART_BYTES,
    wordsOf(options),
  );
}

/** One of S3's paged lists. */
interface Listing {
  readonly query: Fields;
  readonly permission: string;
  readonly root: string;
  readonly item: string;
  /** Maps each query parameter for the next page to the XML element that holds its value. */
  readonly next: Fields;
}

const OBJECTS: Listing = {
  query: { "list-type": "2" },
  permission: "s3:ListBucket",
  root: "ListBucketResult",
  item: "Contents",
  next: { "continuation-token": "NextContinuationToken" },
};

const UPLOADS: Listing = {
  query: { uploads: "" },
  permission: "s3:ListBucketMultipartUploads",
  root: "ListMultipartUploadsResult",
  item: "Upload",
  next: { "key-marker": "NextKeyMarker", "upload-id-marker": "NextUploadIdMarker" },
};

class BucketStore implements Store {
  readonly location: string;

  constructor(
    private readonly client: S3Client,
    private readonly archive: ArchiveDetector,
    private readonly partBytes: number,
    readonly optionWords: readonly string[],
  ) {
    this.location = `s3://${client.target.bucket}/${client.target.prefix}`.slice(0, -1);
  }

  get keepsVersions(): boolean {
    return this.client.hasSeenVersions;
  }

  get clockOffsetMs(): number {
    return this.client.clockOffsetMs;
  }

  async put(key: string, content: Uint8Array | AsyncIterable<Uint8Array>): Promise<void> {
    const upload = new Upload(this.client, key, `write ${this.#name(key)}`);
    try {
      await upload.run(content, this.partBytes);
    } catch (error) {
      // A write-once bucket rejects an existing object, which is rewritten after a lost response or with --full.
      if (!isRejected(error) || Symbol.asyncIterator in content || !(await this.#has(key, content))) throw error;
    }
  }

  async #has(key: string, content: Uint8Array): Promise<boolean> {
    const stored = await nullOnError(this.get(key));
    return stored !== null && Buffer.compare(stored, content) === 0;
  }

  get(key: string, range?: Range): Promise<Uint8Array | null> {
    return getWhole(this, key, range);
  }

  async *stream(key: string, range: Range = { start: 0, end: Infinity }): AsyncIterable<Uint8Array> {
    yield* download(this.client, key, this.#name(key), range);
  }

  async list(prefix: string): Promise<readonly StoredObject[]> {
    if (prefix.includes("/")) checkKey(prefix.slice(0, prefix.lastIndexOf("/")));
    const objects: Listed[] = [];
    for await (const { key, xml } of this.#items(OBJECTS, prefix))
      objects.push({
        key,
        bytes: Number(textOf(xml, "Size")),
        modifiedMs: Date.parse(textOf(xml, "LastModified")),
        storageClass: textOf(xml, "StorageClass"),
      });
    return (await this.archive.mark(this.location, objects)).sort(byKey);
  }

  async remove(key: string): Promise<void> {
    await this.client.retrying(`remove ${this.#name(key)}`, async () => {
      try {
        await this.client.headers({ method: "DELETE", key, permission: "s3:DeleteObject" });
      } catch (error) {
        // Only non-Amazon servers return this.
        if (!(error instanceof S3Fault && error.code === "NoSuchKey")) throw error;
      }
    });
  }

  async removeUnfinished(beforeMs: number, isOurs: (key: string) => boolean): Promise<number> {
    const old: { readonly key: string; readonly xml: string }[] = [];
    // An upload without a start time may still be in progress.
    for await (const upload of this.#items(UPLOADS, ""))
      if (isOurs(upload.key) && (Date.parse(textOf(upload.xml, "Initiated")) || wallMs()) < beforeMs) old.push(upload);
    for (const { key, xml } of old)
      await this.client.retrying(`remove the unfinished upload of ${this.#name(key)}`, () =>
        abortUpload(this.client, key, textOf(xml, "UploadId")),
      );
    return old.length;
  }

  close(): void {
    this.client.close();
  }

  /** Skips keys that `put` could not have created, such as the directory markers that web consoles create. */
  async *#items({ query, permission, root, item, next }: Listing, below: string) {
    const { prefix } = this.client.target;
    const what = `list ${this.location}/${below}`;
    const seen = new Set<string>();
    for (let page: Fields = {}; ;) {
      const request = {
        method: "GET",
        key: null,
        permission,
        query: { ...query, ...page, prefix: prefix + below },
      } as const;
      const list = await this.client.retrying(what, () => this.client.xml(request, root));
      for (const xml of elements(list, item)) {
        const key = textOf(xml, "Key");
        if (key.startsWith(prefix + below) && isKey(key.slice(prefix.length)))
          yield { key: key.slice(prefix.length), xml };
      }
      if (textOf(list, "IsTruncated") !== "true") return;
      page = Object.fromEntries(Object.entries(next).map(([name, element]) => [name, textOf(list, element)]));
      const position = Object.values(page).join("");
      if (position === "" || seen.has(position))
        throw new StoreError(
          "failed",
          `cannot ${what}: ${this.client.origin} returned no valid continuation token for the next page`,
        );
      seen.add(position);
    }
  }

  /** Validates the key, and returns the object's name for messages. */
  #name(key: string): string {
    checkKey(key);
    checkKey(this.client.target.prefix + key);
    return `${this.location}/${key}`;
  }
}
