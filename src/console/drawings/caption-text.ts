/** Text fragments for diagram descriptions and captions. */
import { listed } from "../../platform/format/lists.js";
import type { Absence, Part, Span } from "../../protocol/reports/quorum-view-types.js";

export const ABSENCES: { readonly [absence in Absence]: string } = {
  down: "down",
  frozen: "frozen",
  silent: "no response",
};

export const ROLES: { readonly [role in Span["role"]]: string } = {
  ...ABSENCES,
  founding: "joining",
  follower: "follower",
  "pre-candidate": "pre-candidate",
  candidate: "candidate",
  leader: "leader",
  broker: "broker",
  loading: "loading",
  controller: "controller",
  unknown: "unknown",
};

/** "node 1", "nodes 1 and 2". */
export function named(what: string, ids: readonly number[]): string {
  return `${what}${ids.length === 1 ? "" : "s"} ${listed(ids)}`;
}

export function capital(words: string): string {
  return words.charAt(0).toUpperCase() + words.slice(1);
}

export function idsOf(parts: readonly { readonly id: number }[]): readonly number[] {
  return parts.map(({ id }) => id);
}

/** Returns one sentence for each node that is down, frozen or unresponsive. */
export function absences(what: string, parts: readonly Part<unknown>[]): readonly string[] {
  return parts.flatMap(({ id, absence }) =>
    absence === null ? [] : `${what} ${id} ${absence === "silent" ? "does not respond" : `is ${absence}`}.`,
  );
}

/** A line of a caption. */
export interface Caption {
  /** The description of the event. */
  readonly text: string;
  /** The protocol rule that explains the event. */
  readonly lesson?: string;
  /** `routine` marks events that occur with every metadata change. */
  readonly kind: "routine" | "event" | "election" | "fault" | "violation";
}
