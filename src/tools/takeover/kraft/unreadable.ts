/** Why a copy of Kafka's metadata cannot be read to its end, each with the way round. */
import type { Refusal } from "../types.js";

export const USE_COPY = 'move this cluster with "kontiki copy" while Kafka runs';

/** The message is a clause; `readKraft` puts the folder before it. */
export class Unreadable extends Error implements Refusal {
  override readonly name = "Unreadable";
  constructor(
    readonly code: string,
    message: string,
  ) {
    super(message);
  }
}

const REPLACE = `put a copy of this folder from another stopped controller in its place, or ${USE_COPY}`;

export function damaged(what: string): Unreadable {
  return new Unreadable("metadata-damaged", `is damaged: ${what}; ${REPLACE}`);
}

/** @param end exclusive */
export function gap(from: number, end: number): Unreadable {
  return new Unreadable(
    "metadata-gap",
    `lacks the offsets ${from} to ${end - 1}, which no whole snapshot has; ${REPLACE}`,
  );
}

export function unknownRecord(what: string): Unreadable {
  return new Unreadable(
    "unknown-metadata-record",
    `has ${what}, which Apache Kafka 3.3 to 4.4 does not write; use a newer Kontiki, or ${USE_COPY}`,
  );
}
