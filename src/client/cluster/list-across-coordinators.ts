/**
 * Lists that every coordinator contributes to: groups and transactional ids. While a coordinator moves, its entries can
 * be missing from both brokers' responses, or be in both, and neither response has an error.
 */
import type { MetadataResponse } from "../../protocol/wire/messages/03-metadata.js";
import { Retriable } from "./errors.js";
import { SEE_CHECK } from "./connection-error-messages.js";
import { concurrentFlatMap } from "./concurrent-flat-map.js";
import type { KafkaClient } from "./kafka-client.js";
import { visibleTopics } from "./similar-names.js";

export const GROUPS = { topic: "__consumer_offsets", entries: "groups" } as const;
export const TRANSACTIONS = { topic: "__transaction_state", entries: "transactions" } as const;

export interface CoordinatorList<T> {
  readonly found: readonly T[];
  /** Describes the entries that are missing because their coordinator is offline; null if there are none. */
  readonly offline: string | null;
}

/** A partition as one broker's metadata describes it. */
type View = MetadataResponse["topics"][number]["partitions"][number] & { readonly broker: number };

/**
 * Calls `list` for each broker, and verifies that each partition had exactly one coordinator throughout. Without
 * DESCRIBE on the internal topic, the result is not verified.
 *
 * @throws Retriable if a coordinator has moved
 */
export async function listAtCoordinators<T>(
  clients: ReadonlyMap<number, KafkaClient>,
  { topic, entries }: typeof GROUPS | typeof TRANSACTIONS,
  list: (client: KafkaClient, broker: number) => Promise<readonly T[]>,
): Promise<CoordinatorList<T>> {
  const [first] = clients.values();
  // Requesting the topic by name without the permission would put a denial in the audit log.
  const isVisible = first !== undefined && (await visibleTopics(first)).includes(topic);
  const views = (): Promise<readonly View[]> =>
    concurrentFlatMap(isVisible ? clients : [], async ([broker, client]) =>
      (await client.metadata([topic])).topics.flatMap(({ partitions }) =>
        partitions.map((one) => ({ ...one, broker })),
      ),
    );

  const before = await views();
  const found = await concurrentFlatMap(clients, ([broker, client]) => list(client, broker));
  const after = await views();

  const led = ledBySelf(after);
  const covered = new Set(led.map((one) => one.partitionIndex));
  const uncovered = after.filter((one) => !covered.has(one.partitionIndex));
  const isMoving =
    keyOf(ledBySelf(before)) !== keyOf(led) ||
    covered.size < led.length ||
    uncovered.some(({ leaderId }) => clients.has(leaderId));
  if (isMoving) throw new Retriable(`the coordinators of some ${entries} are moving; try again`);
  const [missing] = uncovered;
  const offline =
    missing === undefined
      ? null
      : `some ${entries} may be missing, because ${topic}-${missing.partitionIndex} has no available leader: ${SEE_CHECK}`;
  return { found, offline };
}

const ledBySelf = (views: readonly View[]): readonly View[] => views.filter((one) => one.leaderId === one.broker);

const keyOf = (views: readonly View[]): string =>
  String(views.map((one) => `${one.partitionIndex}:${one.broker}:${one.leaderEpoch}`).sort());
