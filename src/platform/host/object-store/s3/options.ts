/** The connection options of commands that use a bucket. */
import { quoted } from "../../../format/shell-quoting.js";

export interface StoreOptions {
  readonly s3Endpoint?: string;
  readonly s3Region?: string;
  readonly s3Addressing?: "path" | "virtual";
  readonly s3Ca?: string;
  readonly s3Profile?: string;
}

/** Converts the options back to command-line arguments. */
export function wordsOf({ s3Endpoint, s3Region, s3Addressing, s3Ca, s3Profile }: StoreOptions): readonly string[] {
  const given = { endpoint: s3Endpoint, region: s3Region, addressing: s3Addressing, ca: s3Ca, profile: s3Profile };
  return Object.entries(given).flatMap(([name, value]) => (value === undefined ? [] : [`--s3-${name}`, quoted(value)]));
}
