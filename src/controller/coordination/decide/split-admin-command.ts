/**
 * Splits an admin command with thousands of items into pieces that are processed sequentially. Each piece takes little
 * event loop time and produces a small log entry, so heartbeats are not delayed. Items have independent results, so
 * splitting does not change the reply.
 */
import type { AdminCommand, AdminReply, AdminResult } from "../admin-command-types.js";

/** A piece of this many items takes tens of milliseconds to process. */
const PIECE_ITEMS = 200;
/** The cost of one new partition or one ACL, relative to a command item. */
const PART = 1 / 10;

export interface Piece {
  readonly command: AdminCommand;
  /** The indexes of this piece's items in the original command. */
  readonly indexes: readonly number[];
}

/** Splits the command. A small command results in a single piece. */
export function splitAdminCommand(command: AdminCommand): readonly Piece[] {
  switch (command.kind) {
    case "create-topics":
      return cut(
        command.topics,
        (topic) => topic.name,
        (topics) => ({ ...command, topics }),
        (topic) => 1 + Math.max(topic.partitions, topic.assignments.length) * PART,
      );
    case "create-partitions":
      return cut(
        command.topics,
        (topic) => topic.name,
        (topics) => ({ ...command, topics }),
        (topic) => 1 + topic.count * PART,
      );
    case "delete-topics":
      return cut(
        command.topics,
        (topic) => topic.id ?? topic.name ?? "",
        (topics) => ({ ...command, topics }),
      );
    case "alter-configs":
      return cut(command.resources, resourceKey, (resources) => ({ ...command, resources }));
    case "incremental-alter-configs":
      return cut(command.resources, resourceKey, (resources) => ({ ...command, resources }));
    case "alter-security":
      return cut(
        command.alterations,
        resourceKey,
        (alterations) => ({ ...command, alterations }),
        (one) => Math.max(1, one.changes.length * PART),
      );
    case "reassign-partitions":
      return cut(command.partitions, partitionKey, (partitions) => ({ ...command, partitions }));
    case "elect-leaders":
      return command.partitions === null
        ? [whole(command)]
        : cut(command.partitions, partitionKey, (partitions) => ({ ...command, partitions }));
    case "give-up":
    case "update-tier":
    case "inherit-tiered-topic":
    case "adopt-manifest":
    case "unregister-broker":
    case "raise-feature-level":
      return [whole(command)];
  }
}

const whole = (command: AdminCommand): Piece => ({ command, indexes: [] });
const resourceKey = ({ type, name }: { readonly type: string; readonly name: string }) => `${type} ${name}`;
const partitionKey = ({ topic, partition }: { readonly topic: string; readonly partition: number }) =>
  `${partition} ${topic}`;

/** Items with the same key go into the same piece, so that duplicates are still detected. */
function cut<Item>(
  items: readonly Item[],
  keyOf: (item: Item) => string,
  command: (items: readonly Item[]) => AdminCommand,
  weightOf: (item: Item) => number = () => 1,
): readonly Piece[] {
  const pieces: number[][] = [[]];
  const pieceOf = new Map<string, number[]>();
  let weight = 0;
  for (const [index, item] of items.entries()) {
    const key = keyOf(item);
    let piece = pieceOf.get(key);
    if (piece === undefined) {
      if (weight >= PIECE_ITEMS) {
        pieces.push([]);
        weight = 0;
      }
      piece = pieces.at(-1) as number[]; // `pieces` is never empty
      pieceOf.set(key, piece);
      weight += weightOf(item);
    }
    piece.push(index);
  }
  // All indexes are within `items`.
  return pieces.map((indexes) => ({ indexes, command: command(indexes.map((index) => items[index] as Item)) }));
}

/** Merges the pieces' replies in the original item order. @param replies one for each piece */
export function joined(pieces: readonly Piece[], replies: readonly AdminReply[]): AdminReply {
  const rejected = replies.find((reply) => reply.error !== null);
  const [only] = replies;
  if (only !== undefined && replies.length === 1) return only;
  if (rejected !== undefined) return rejected;
  const shared = replies.find((reply) => reply.sharedConfigs !== undefined)?.sharedConfigs;
  const results: (readonly [index: number, result: AdminResult])[] = [];
  for (const [i, { indexes }] of pieces.entries())
    for (const [j, result] of (replies[i]?.results ?? []).entries()) results.push([indexes[j] ?? 0, result]);
  return {
    error: null,
    message: null,
    results: results.sort(([a], [b]) => a - b).map(([, result]) => result),
    ...(shared === undefined ? {} : { sharedConfigs: shared }),
  };
}
