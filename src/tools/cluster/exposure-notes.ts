/** Brokers whose access rules can be changed by any client that reaches the controllers. */
import { exposureOf } from "../../protocol/security/exposed-controllers.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { gather } from "../../client/cluster/gather.js";
import { sharedLines } from "./broker-states.js";
import { brokerSettings } from "./settings.js";

const NAMES: readonly string[] = [
  "authorizer.class.name",
  "super.users",
  "allow.everyone.if.no.acl.found",
  "controller.listener.names",
  "listeners",
  "listener.security.protocol.map",
  "kontiki.controller.accepts",
];

export async function exposureNotes(clients: ReadonlyMap<number, KafkaClient>): Promise<readonly string[]> {
  const found = await gather(clients, async ([id, client]) => {
    const settings = await brokerSettings(client, id, NAMES);
    if (!settings.has("kontiki.controller.accepts")) return []; // not Kontiki
    const text = exposureOf((name) => settings.get(name) ?? null)?.why;
    return text === undefined ? [] : [{ id, text }];
  });
  return sharedLines(found);
}
