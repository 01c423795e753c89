/**
 * Reads the state that only a broker itself knows: whether it can reach the controller, and why it could not join the
 * cluster.
 */
import { groupBy } from "../../platform/base/group-by.js";
import { named } from "../../platform/format/lists.js";
import { DISK_UNRESPONSIVE } from "../../platform/base/stable-error-message-phrases.js";
import { nullOnError } from "../../client/cluster/errors.js";
import { concurrentFlatMap } from "../../client/cluster/concurrent-flat-map.js";
import { type Address, KafkaClient, type ReportedState } from "../../client/cluster/kafka-client.js";

const CONNECT_MS = 1_000;

/** Returns each broker's state by id. Omits brokers that do not respond or are not Kontiki. */
export async function brokerStates(
  clients: ReadonlyMap<number, KafkaClient>,
): Promise<ReadonlyMap<number, ReportedState>> {
  const found = await concurrentFlatMap(clients, async ([id, client]) => {
    const state = await nullOnError(client.reportedState());
    return state === null ? [] : [[id, state] as const];
  });
  return new Map(found);
}

export function hasHungDisk(state: ReportedState | null | undefined): boolean {
  return state?.troubles.some((text) => text.includes(DISK_UNRESPONSIVE)) ?? false;
}

/** One line for each problem, with all brokers that report it. */
export function brokerProblems(states: ReadonlyMap<number, ReportedState>): readonly string[] {
  return sharedLines([...states].flatMap(([id, { troubles }]) => troubles.map((text) => ({ id, text }))));
}

/** Returns one line per distinct text, prefixed with the brokers to which it applies. */
export function sharedLines(
  ones: readonly { readonly id: number; readonly text: string }[],
  noun = "broker",
): readonly string[] {
  const sorted = [...ones].sort((a, b) => a.id - b.id);
  return [...groupBy(sorted, ({ text }) => text)].map(([text, some]) => {
    const ids = some.map(({ id }) => id);
    return `${named(noun, ids)}: ${text}`;
  });
}

/**
 * Returns, by broker id, why running brokers could not join the cluster. Brokers are queried concurrently, so dead
 * brokers do not delay the others.
 */
export async function rejectedBrokers(
  { connectOptions }: KafkaClient,
  brokers: readonly (Address & { readonly brokerId: number })[],
): Promise<ReadonlyMap<number, string>> {
  const found = await concurrentFlatMap(brokers, async ({ brokerId: id, host, port }) => {
    const client = await nullOnError(KafkaClient.connect(connectOptions, [{ host, port }], CONNECT_MS));
    const state = client === null ? null : await nullOnError(client.reportedState());
    client?.close();
    return state?.nodeId === id ? [[id, state.troubles.join("; ")] as const] : [];
  });
  return new Map(found);
}
