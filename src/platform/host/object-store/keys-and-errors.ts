/** Definitions that the stores of backups and of tiered storage share. */
import { UserError } from "../../base/user-error.js";

/** A byte range in an object. `end` is exclusive, and is capped at the object's size. */
export interface Range {
  readonly start: number;
  readonly end: number;
}

export class StoreError extends UserError {
  constructor(
    readonly code: "missing" | "archived" | "refused" | "bad-key" | "too-large" | "failed",
    message: string,
  ) {
    super(message);
  }
}

export const GET_MAX_BYTES = 1024 ** 3;
/** S3's limit, which includes the prefix of the location. */
const KEY_MAX_BYTES = 1024;
/** The limit of most file systems. */
const NAME_MAX_BYTES = 255;

export function isKey(key: string): boolean {
  const isName = (name: string) =>
    !/^\.{0,2}$|[\p{Cc}\p{Cs}\\]/u.test(name) && Buffer.byteLength(name) <= NAME_MAX_BYTES;
  return Buffer.byteLength(key) <= KEY_MAX_BYTES && key.split("/").every(isName);
}

export const byKey = (a: { readonly key: string }, b: { readonly key: string }): number =>
  a.key < b.key ? -1 : a.key > b.key ? 1 : 0;

/** The most objects in one page of a listing. */
export const PAGE_OBJECTS = 1_000;
