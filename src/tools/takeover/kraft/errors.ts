/** Errors for KRaft metadata that cannot be read completely, each with a workaround. */
import type { Rejection } from "../types.js";

export const USE_COPY = 'migrate this cluster with "kontiki copy" while Kafka is running';

/** The message is a sentence fragment, which `readKraft` prefixes with the directory. */
export class UnreadableMetadata extends Error implements Rejection {
  override readonly name = "Unreadable";
  constructor(
    readonly code: string,
    message: string,
  ) {
    super(message);
  }
}

const REPLACE = `replace this directory with a copy from another stopped controller, or ${USE_COPY}`;

export function corruptMetadata(what: string): UnreadableMetadata {
  return new UnreadableMetadata("metadata-damaged", `is corrupt: ${what}; ${REPLACE}`);
}

/** @param end exclusive */
export function gap(from: number, end: number): UnreadableMetadata {
  return new UnreadableMetadata(
    "metadata-gap",
    `lacks the offsets ${from} to ${end - 1}, and no complete snapshot covers them; ${REPLACE}`,
  );
}

export function unknownRecord(what: string): UnreadableMetadata {
  return new UnreadableMetadata(
    "unknown-metadata-record",
    `has ${what}, which Apache Kafka 3.3 to 4.4 does not write; use a newer Kontiki, or ${USE_COPY}`,
  );
}
