/** What `kontiki check` says of a listener that advertises no address (src/broker/server/dialled-address.ts). */
import { table } from "../../platform/base/table.js";
import { addressText } from "../../platform/world/address.js";
import type { Address } from "../../client/cluster/kafka-client.js";

export const DIALLED_SETTING = "kontiki.advertise.dialled";

export const DIALLED: readonly string[] = [
  "",
  "This listener advertises no address, so each client is told one that fits its own connection:",
  table(
    ["CLIENT", "IS SENT TO"],
    [
      ["with TLS", "the name that it dialled"],
      ["on the container's host", "localhost"],
      ["on a network of the broker", "the broker's address there"],
      ["anywhere else", "the host name of the broker's machine or container"],
    ],
  ),
];

/** @param reached the address that was dialled here */
export function adviceWhereDialled(listener: string | null, reached: Address, brokers: number): string {
  const variable = `KAFKA_ADVERTISED_LISTENERS=${listener ?? "PLAINTEXT"}://`;
  return brokers === 1
    ? `a broker cannot see the address and port that are forwarded to it: start it with ${variable}${addressText(reached)}`
    : `each of several brokers has to advertise its address: start each with ${variable}HOST:PORT, as clients reach it`;
}
