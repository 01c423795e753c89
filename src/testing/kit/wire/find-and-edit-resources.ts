/**
 * Finds the groups, topics and partitions in a message, removes them from a request, or sets their errors in a
 * response.
 */
import { NO_UUID, type Uuid } from "../../../platform/base/branded-id-types.js";
import type { Level, FieldPath } from "./resource-field-paths.js";
import type { Body } from "./lazy-request.js";

/** A group, topic or partition that a request refers to. */
export interface Target {
  /** The target's nesting depth in the message, where 0 is the whole request. */
  readonly depth: number;
  readonly group?: string;
  readonly topic?: string;
  readonly topicId?: Uuid;
  readonly partition?: number;
}

export interface Naming {
  topicName(id: Uuid): string | null;
}

/** Returns the top-level target, whose fields all nested targets inherit. */
export function rootOf(request: Body): Target {
  const group = request["groupId"] ?? (request["keyType"] === 0 ? request["key"] : undefined);
  return typeof group === "string" && group !== "" ? { depth: 0, group } : { depth: 0 };
}

/** Returns the innermost entries of a message, or only `root` if it has none. */
export function targetsIn(
  message: Body,
  side: "request" | "response",
  levels: readonly Level[],
  root: Target,
  naming: Naming,
): readonly Target[] {
  const [level, ...inner] = levels;
  const fieldPath = level?.[side] ?? null;
  if (level === undefined || fieldPath === null || namesNoGroups(message)) return [root];
  const found = entriesOf(message, fieldPath).flatMap((entry) => {
    const own = identify(entry, level, fieldPath);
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
  const fieldPath = level?.request ?? null;
  if (level === undefined || fieldPath === null) return null;
  const left = entriesOf(request, fieldPath).flatMap((entry) => {
    const own = identify(entry, level, fieldPath);
    const within = targets.filter((target) => isSame(own, target, level));
    return within.length === 0 ? [entry] : (without(asBody(entry), inner, within) ?? []);
  });
  return left.length === 0 ? null : { ...request, [fieldPath[0]]: left };
}

/** Sets `error` in the target's entry at the last of `levels`, and adds the entry if it is missing. */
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

/** Whether this is a FindCoordinator request whose keys are not group ids, such as transactional ids. */
function namesNoGroups(message: Body): boolean {
  return (message["keyType"] ?? 0) !== 0;
}

function entriesOf(message: Body, [list]: FieldPath): readonly unknown[] {
  return (message[list] ?? []) as readonly unknown[]; // a `FieldPath` always names an array field
}

function asBody(entry: unknown): Body {
  return typeof entry === "object" && entry !== null ? (entry as Body) : {};
}

type Identity = Omit<Target, "depth">;

function identify(entry: unknown, { kind, only = {} }: Level, [, key]: FieldPath): Identity | null {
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
