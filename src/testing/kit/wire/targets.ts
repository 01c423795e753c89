/** The groups, topics and partitions of a message: finds them, takes them out of a request, and gives them an error in a response. */
import { NO_UUID, type Uuid } from "../../../platform/base/ids.js";
import type { Level, Place } from "./layouts.js";
import type { Body } from "./request.js";

/** One thing that a request is about. */
export interface Target {
  /** How many of the API's levels name it. */
  readonly depth: number;
  readonly group?: string;
  readonly topic?: string;
  readonly topicId?: Uuid;
  readonly partition?: number;
}

export interface Naming {
  topicName(id: Uuid): string | null;
}

/** What all targets of this request have in common. */
export function rootOf(request: Body): Target {
  const group = request["groupId"] ?? (request["keyType"] === 0 ? request["key"] : undefined);
  return typeof group === "string" && group !== "" ? { depth: 0, group } : { depth: 0 };
}

/** The innermost entries; `root` alone if there are none. */
export function targetsIn(
  message: Body,
  side: "request" | "response",
  levels: readonly Level[],
  root: Target,
  naming: Naming,
): readonly Target[] {
  const [level, ...inner] = levels;
  const place = level?.[side] ?? null;
  if (level === undefined || place === null || namesNoGroups(message)) return [root];
  const found = entriesOf(message, place).flatMap((entry) => {
    const own = identify(entry, level, place);
    if (own === null) return [];
    const name = own.topic === undefined && own.topicId !== undefined ? naming.topicName(own.topicId) : null;
    const target = { ...root, ...own, ...(name === null ? {} : { topic: name }), depth: root.depth + 1 };
    return targetsIn(asBody(entry), side, inner, target, naming);
  });
  return found.length > 0 ? found : [root];
}

/** The request without these targets; null if nothing is left. */
export function without(request: Body, levels: readonly Level[], targets: readonly Target[]): Body | null {
  const [level, ...inner] = levels;
  const place = level?.request ?? null;
  if (level === undefined || place === null) return null;
  const left = entriesOf(request, place).flatMap((entry) => {
    const own = identify(entry, level, place);
    const within = targets.filter((target) => isSame(own, target, level));
    return within.length === 0 ? [entry] : (without(asBody(entry), inner, within) ?? []);
  });
  return left.length === 0 ? null : { ...request, [place[0]]: left };
}

/** The response with `error` in the target's entry on the last of `levels`, which is added if it is missing. */
export function withError(response: Body, levels: readonly Level[], target: Target, error: Body): Body {
  const [level, ...inner] = levels;
  if (level === undefined) return response;
  const [list, key] = level.response;
  const entries = entriesOf(response, level.response);
  const at = entries.findIndex((entry) => isSame(identify(entry, level, level.response), target, level));
  const before = asBody(entries[at]);
  const named = { ...level.only, [key]: target[level.kind] ?? "", topicId: target.topicId };
  const after =
    inner.length > 0
      ? withError({ ...named, ...before }, inner, target, error)
      : { ...(level.keepsFields && before), ...named, ...level.failed, ...error };
  return { ...response, [list]: at < 0 ? [...entries, after] : entries.with(at, after) };
}

/** FindCoordinator for transactional ids. */
function namesNoGroups(message: Body): boolean {
  return (message["keyType"] ?? 0) !== 0;
}

function entriesOf(message: Body, [list]: Place): readonly unknown[] {
  return (message[list] ?? []) as readonly unknown[]; // a place names a list
}

function asBody(entry: unknown): Body {
  return typeof entry === "object" && entry !== null ? (entry as Body) : {};
}

type Identity = Omit<Target, "depth">;

function identify(entry: unknown, { kind, only = {} }: Level, [, key]: Place): Identity | null {
  const fields = asBody(entry);
  if (Object.entries(only).some(([name, value]) => fields[name] !== value)) return null;
  const value = key === undefined ? entry : fields[key];
  if (kind !== "topic") return { [kind]: value };
  const topicId = (fields["topicId"] ?? NO_UUID) as Uuid;
  return {
    ...(typeof value === "string" && value !== "" && { topic: value }),
    ...(topicId !== NO_UUID && { topicId }),
  };
}

function isSame(own: Identity | null, target: Target, { kind }: Level): boolean {
  if (own === null) return false;
  if (own.topicId !== undefined && target.topicId !== undefined) return own.topicId === target.topicId;
  return own[kind] === target[kind];
}
