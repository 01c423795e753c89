/** Parts of the sentences of pictures and captions. */
import type { Absence, Part, Span } from "../../protocol/reports/quorum.js";

export const ABSENCES: { readonly [absence in Absence]: string } = {
  down: "down",
  frozen: "frozen",
  silent: "no answer",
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

/** "a", "a and b", "a, b and c". */
export function listed(names: readonly (string | number)[]): string {
  return names.length < 2 ? names.join("") : `${names.slice(0, -1).join(", ")} and ${names.at(-1) ?? ""}`;
}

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

/** A sentence for each that is absent. */
export function absences(what: string, parts: readonly Part<unknown>[]): readonly string[] {
  return parts.flatMap(({ id, absence }) =>
    absence === null ? [] : `${what} ${id} ${absence === "silent" ? "does not answer" : `is ${absence}`}.`,
  );
}

/** Three digits at most, and none that are 0 at the end. */
export function timeText(ms: number): string {
  const [value, unit] =
    Math.abs(ms) < 1_000 ? [ms, "ms"] : Math.abs(ms) < 600_000 ? [ms / 1_000, "s"] : [ms / 60_000, "min"];
  return `${Number(value.toPrecision(3))} ${unit}`.replace("-", "\u2212");
}

/** A line of a caption. */
export interface Caption {
  /** What has happened. */
  readonly text: string;
  /** The rule behind it. */
  readonly lesson?: string;
  /** `routine`: it happens with every change of metadata. */
  readonly kind: "routine" | "event" | "election" | "fault" | "violation";
}
