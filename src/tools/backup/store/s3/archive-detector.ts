/**
 * Finds listed objects that are archived and therefore unreadable. The storage class is not sufficient: an object may
 * have been retrieved, and some servers can read all classes immediately.
 */
import { forEachConcurrently } from "../../throttle.js";
import type { StoredObject } from "../store.js";
import type { S3Client } from "../../../../platform/host/object-store/s3/client.js";
import { ARCHIVED, S3Fault } from "../../../../platform/host/object-store/s3/errors.js";

const ARCHIVE_CLASSES: readonly string[] = ["GLACIER", "DEEP_ARCHIVE"];
const TIERING = "INTELLIGENT_TIERING";
/** Amazon archives an object after 90 days at the earliest. One day is subtracted for clock skew. */
const TIERING_AFTER_MS = 89 * 86_400_000;

export type Listed = StoredObject & { readonly storageClass: string };

export class ArchiveDetector {
  /** Caches whether an object is archived, by modification time and key. A command lists its files several times. */
  readonly #known = new Map<string, boolean>();

  constructor(
    private readonly client: S3Client,
    private readonly wallMs: () => number,
  ) {}

  /** Takes one request for each object that may be archived. */
  async mark(location: string, listed: readonly Listed[]): Promise<StoredObject[]> {
    const idOf = ({ key, modifiedMs }: Listed) => `${modifiedMs} ${key}`;
    const suspects = new Set(listed.filter((one) => this.#isSuspect(one)));
    const unknown = [...suspects].filter((one) => !this.#known.has(idOf(one)));
    await forEachConcurrently(unknown, async (one) => {
      this.#known.set(idOf(one), await this.client.retrying(`read ${location}/${one.key}`, () => this.#ask(one)));
    });
    return listed.map((one) => {
      const { storageClass, ...object } = one;
      return suspects.has(one) && this.#known.get(idOf(one)) === true
        ? { ...object, archivedIn: storageClass }
        : object;
    });
  }

  #isSuspect({ storageClass, modifiedMs }: Listed): boolean {
    if (storageClass === TIERING) return this.wallMs() - modifiedMs > TIERING_AFTER_MS;
    return ARCHIVE_CLASSES.includes(storageClass);
  }

  async #ask({ key, storageClass }: Listed): Promise<boolean> {
    const request = { key, permission: "s3:GetObject" };
    try {
      // A GET would move an object of Intelligent-Tiering back to the most expensive tier.
      if (storageClass === TIERING) {
        const { header } = await this.client.headers({ ...request, method: "HEAD" });
        return header("x-amz-archive-status") !== null;
      }
      await this.client.headers({ ...request, method: "GET", headers: { range: "bytes=0-0" } });
      return false;
    } catch (error) {
      if (!(error instanceof S3Fault) || error.retry !== "no") throw error;
      return error.code === ARCHIVED; // other errors are reported when the object is read
    }
  }
}
