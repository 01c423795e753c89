/** What only a broker itself knows: whether it reaches the controller, and why it was not admitted. */
import { groupBy } from "../../platform/base/group-by.js";
import { named } from "../../platform/format/lists.js";
import { DISK_UNRESPONSIVE } from "../../platform/base/wire-phrases.js";
import { answered } from "../../client/cluster/errors.js";
import { gather } from "../../client/cluster/gather.js";
import { type Address, KafkaClient, type ReportedState } from "../../client/cluster/kafka-client.js";

const CONNECT_MS = 1_000;

/** By broker; those that do not answer, or are not Kontiki, are left out. */
export async function brokerStates(
  clients: ReadonlyMap<number, KafkaClient>,
): Promise<ReadonlyMap<number, ReportedState>> {
  const found = await gather(clients, async ([id, client]) => {
    const state = await answered(client.reportedState());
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

/** One line for each text, with the brokers that it is about. */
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

/** Why brokers that run were not admitted to the cluster, by broker. Those that are down do not delay the others. */
export async function refusedBrokers(
  { reach }: KafkaClient,
  brokers: readonly (Address & { readonly brokerId: number })[],
): Promise<ReadonlyMap<number, string>> {
  const found = await gather(brokers, async ({ brokerId: id, host, port }) => {
    const client = await answered(KafkaClient.connect(reach, [{ host, port }], CONNECT_MS));
    const state = client === null ? null : await answered(client.reportedState());
    client?.close();
    return state?.nodeId === id ? [[id, state.troubles.join("; ")] as const] : [];
  });
  return new Map(found);
}
