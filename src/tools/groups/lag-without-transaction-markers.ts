/**
 * Reports lag as zero if it consists only of transaction markers and aborted records. Consumers receive nothing from
 * those offsets, and many never commit past them. All commands that show consumer lag use this module.
 */
import { groupBy } from "../../platform/base/group-by.js";
import { tailsWithoutRecords } from "../../client/admin/trailing-transaction-markers.js";
import { describeTopics } from "../../client/admin/topics.js";
import { isAuthorized } from "../../client/cluster/authorized-operations.js";
import { withClusterClient } from "../../client/cluster/cluster-client.js";
import { nullOnError } from "../../client/cluster/errors.js";
import { concurrentFlatMap } from "../../client/cluster/concurrent-flat-map.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";

/** Larger lags are reported without checking for markers. */
const LAG_MAX = 1_000;
/** The maximum number of lags checked per call, smallest first. */
const LAGS_MAX = 5_000;
/** The maximum number of fetches per partition. Groups may be at different offsets, and each needs its own Fetch. */
const ROUNDS_MAX = 4;
const REQUEST_MS = 5_000;

/** The lag of one group in one partition, as computed by `progress`. */
export interface Lagging extends TopicPartition {
  readonly end: number | null;
  readonly lag: number | null;
}

/** Runs requests on a broker. @returns null if the broker does not respond */
export type AtBroker = <T>(id: number, requests: (broker: KafkaClient) => Promise<T>) => Promise<T | null>;

/**
 * @returns the corrected lag, or the original lag if this user may not read the topic or the leader does not respond
 */
export type LagOf = (lagging: Lagging) => number | null;

const keyOf = (one: Lagging): string => `${partitionKey(one)} ${one.end} ${one.lag}`;

export const mayBeMarkers = ({ lag, end }: Lagging): boolean =>
  end !== null && lag !== null && lag > 0 && lag <= LAG_MAX;

/** @param at if omitted, this function opens its own connections to the leaders */
export async function lagWithoutMarkers(client: KafkaClient, lags: readonly Lagging[], at?: AtBroker): Promise<LagOf> {
  const distinct = [...new Map(lags.filter(mayBeMarkers).map((one) => [keyOf(one), one])).values()];
  const short = distinct.sort((a, b) => (a.lag ?? 0) - (b.lag ?? 0)).slice(0, LAGS_MAX);
  const connecting = () =>
    withClusterClient(
      client,
      async (cluster) => {
        await cluster.lookUp([], 0);
        return onlyMarkers(client, short, (id, requests) => cluster.tryBroker(id, requests));
      },
      { requestMs: REQUEST_MS },
    );
  const found = short.length === 0 ? [] : await nullOnError(at ? onlyMarkers(client, short, at) : connecting());
  const keys = new Set(found);
  return (one) => (keys.size > 0 && keys.has(keyOf(one)) ? 0 : one.lag);
}

/** Checks the Read permission first, because otherwise every poll would add a denied request to the audit log. */
async function onlyMarkers(client: KafkaClient, lags: readonly Lagging[], at: AtBroker): Promise<readonly string[]> {
  const described = await describeTopics(client, [...new Set(lags.map(({ topic }) => topic))], "with-rights");
  const readable = new Map(
    described.filter(({ rights }) => isAuthorized(rights, "read")).map((one) => [one.name, one]),
  );
  const tails = [...groupBy(lags, partitionKey).values()].flatMap((ofPartition) =>
    ofPartition.slice(0, ROUNDS_MAX).flatMap((one, round) => {
      const { topic, partition } = one;
      const [known, end] = [readable.get(topic), one.end ?? 0];
      const leader = known?.partitions[partition]?.leader ?? -1;
      if (known === undefined || leader < 0) return [];
      return { topic, partition, topicId: known.id, from: end - (one.lag ?? 0), end, leader, round, key: keyOf(one) };
    }),
  );
  return concurrentFlatMap(
    groupBy(tails, ({ leader }) => leader),
    async ([id, led]) => {
      const read = async (leader: KafkaClient) => {
        const found: string[] = [];
        for (const some of groupBy(led, ({ round }) => round).values())
          for (const { key } of await tailsWithoutRecords(leader, some)) found.push(key);
        return found;
      };
      return (await at(id, read)) ?? [];
    },
  );
}
