/**
 * A command with thousands of items, cut in pieces that are decided one after the other: each is a short turn of the event loop and a small entry of the log, so that
 * heartbeats pass between them. Each item of a command is answered on its own, so pieces answer as the whole would.
 */
import type { AdminCommand, AdminReply, AdminResult } from "../admin.js";

/** A piece takes some ten milliseconds. */
const PIECE_ITEMS = 200;
/** What a new partition of a topic, or a rule of a resource, weighs beside an item. */
const PART = 1 / 10;

export interface Piece {
  readonly command: AdminCommand;
  /** Where its items stand in the whole command. */
  readonly places: readonly number[];
}

/** The whole command as its only piece where it is small. */
export function piecesOf(command: AdminCommand): readonly Piece[] {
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
    case "unregister-broker":
    case "raise-feature-level":
      return [whole(command)];
  }
}

const whole = (command: AdminCommand): Piece => ({ command, places: [] });
const resourceKey = ({ type, name }: { readonly type: string; readonly name: string }) => `${type} ${name}`;
const partitionKey = ({ topic, partition }: { readonly topic: string; readonly partition: number }) =>
  `${partition} ${topic}`;

/** Items of one name stay in one piece, where the duplicate is found. */
function cut<Item>(
  items: readonly Item[],
  keyOf: (item: Item) => string,
  command: (items: readonly Item[]) => AdminCommand,
  weightOf: (item: Item) => number = () => 1,
): readonly Piece[] {
  const pieces: number[][] = [[]];
  const pieceOf = new Map<string, number[]>();
  let weight = 0;
  for (const [place, item] of items.entries()) {
    const key = keyOf(item);
    let piece = pieceOf.get(key);
    if (piece === undefined) {
      if (weight >= PIECE_ITEMS) {
        pieces.push([]);
        weight = 0;
      }
      piece = pieces.at(-1) as number[]; // there is one from the start
      pieceOf.set(key, piece);
      weight += weightOf(item);
    }
    piece.push(place);
  }
  return pieces.map((places) => ({ places, command: command(places.map((place) => items[place] as Item)) })); // places are within the items
}

/** @param replies one for each piece */
export function joined(pieces: readonly Piece[], replies: readonly AdminReply[]): AdminReply {
  const refused = replies.find((reply) => reply.error !== null);
  const [only] = replies;
  if (only !== undefined && replies.length === 1) return only;
  if (refused !== undefined) return refused;
  const shared = replies.find((reply) => reply.sharedConfigs !== undefined)?.sharedConfigs;
  const results: (readonly [place: number, result: AdminResult])[] = [];
  for (const [i, { places }] of pieces.entries())
    for (const [j, result] of (replies[i]?.results ?? []).entries()) results.push([places[j] ?? 0, result]);
  return {
    error: null,
    message: null,
    results: results.sort(([a], [b]) => a - b).map(([, result]) => result),
    ...(shared === undefined ? {} : { sharedConfigs: shared }),
  };
}
