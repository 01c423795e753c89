/** Connects to brokers at their advertised addresses. Another broker has answered before, so a failure here is not a wrong --bootstrap. */
import { addressText } from "../../platform/world/address.js";
import { named } from "../../platform/format/lists.js";
import { KafkaClient, type Address, type ClusterConnections } from "./kafka-client.js";
import { Retriable, Unanswered } from "./errors.js";

/** Advice where a broker does not answer. */
export const CHECK_ADVICE = '"kontiki check" shows whether it is down or clients get a wrong address';
/** The same, short. */
export const SEE_CHECK = 'see "kontiki check"';

/**
 * @param first the broker that returned this address
 * @throws Retriable if no broker answers there
 */
export async function connectAdvertised(first: KafkaClient, address: Address, timeoutMs: number): Promise<KafkaClient> {
  try {
    return await KafkaClient.connect(first.reach, [address], timeoutMs);
  } catch (error) {
    if (!(error instanceof Retriable) || error instanceof Unanswered) throw error;
    const [at, from] = [addressText(address), addressText(first.address)];
    const why = error.message.split("\n").at(-1)?.trim().replace(`${at}: `, "").replace(`${at} `, "") ?? "";
    throw new Retriable(`${at === from ? at : `${from} sends clients to ${at}`}: ${why}; ${CHECK_ADVICE}`);
  }
}

/** Names the brokers that are not fenced, and have not answered; null if all have. @param means what follows from it, in words */
export function silenceText({ clients, cluster }: ClusterConnections, means = ""): string | null {
  const silent = cluster.brokers
    .filter((one) => !one.isFenced && !clients.has(one.brokerId))
    .map((one) => one.brokerId);
  if (silent.length === 0) return null;
  return `${named("broker", silent)} ${silent.length === 1 ? "does" : "do"} not answer${means === "" ? "" : `, ${means}`}: ${SEE_CHECK}`;
}
