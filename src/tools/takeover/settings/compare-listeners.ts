/** If a node has separate settings, as in the Helm chart, checks that its listeners are as secure as Kafka's. */
import type { ListenerConfig } from "../../../node/config.js";
import { Settings } from "../../../node/settings.js";
import type { Findings, Rejection } from "../types.js";
import { WARNING } from "../warning-marker-phrases.js";
import type { Given } from "./resolve-data-directories.js";

/** Kafka's file is not validated, because a Helm chart's version has placeholders for addresses and passwords. */
export function compareListeners(kafka: Given, listeners: readonly ListenerConfig[]): Findings {
  const settings = new Settings(kafka);
  const upper = (text: string | null | undefined) => (text ?? "").trim().toUpperCase();
  const protocols = new Map(
    settings
      .list("listener.security.protocol.map")
      .map((pair) => [upper(pair.split(":")[0]), upper(pair.split(":")[1])]),
  );
  const all = settings.list("listeners").map((text) => ({
    name: upper(text.split(":")[0]),
    port: Number(text.split(":").at(-1)),
  }));
  const notOfClients = [...settings.list("controller.listener.names"), settings.text("control.plane.listener.name")];
  const ofBrokers = all.filter(({ name }) => !notOfClients.map(upper).includes(name));
  const between = ofBrokers.length > 1 ? upper(settings.text("inter.broker.listener.name")) : "";
  const rejections: Rejection[] = [];
  const notes: string[] = [];
  for (const { name, port } of listeners.length === 0 ? [] : ofBrokers.filter((one) => one.name !== between)) {
    const own = listeners.find(({ bind }) => bind.port === port) ?? listeners.find((one) => one.name === name);
    if (own?.bind.port !== port)
      notes.push(`no listener of this node uses port ${port}, the port of Kafka's listener ${name}`);
    if (own === undefined) continue;
    const protocol = protocols.get(name) ?? name;
    const { tls, sasl } = own.security;
    const reject = (what: string) =>
      rejections.push({
        code: "weaker-listener",
        message: `Kafka's listener ${name} requires ${what}, but this node's ${own.name} (${own.security.protocol}) does not: configure the same security, or existing clients will be locked out and unauthorized clients admitted`,
      });
    if (protocol.startsWith("SASL_") && sasl === null) reject("SASL authentication");
    else if (protocol.endsWith("SSL") && tls === null) reject("TLS");
    else if (protocol === "SSL" && settings.of(name).text("ssl.client.auth")?.trim() === "required")
      if (sasl === null && tls?.clients !== "required") reject("client certificates");
    const jaas = sasl === null ? "" : (settings.of(name, "PLAIN").text("sasl.jaas.config") ?? "");
    const users = [...jaas.matchAll(/\buser_([^\s=]+)\s*=/g)].map(([, user = ""]) => user);
    const missing = users.filter((user) => sasl?.plainUsers?.has(user) !== true && sasl?.administrator?.name !== user);
    if (missing.length > 0)
      notes.push(
        `${WARNING.notCarriedOver}: the PLAIN passwords of ${missing.join(", ")} on ${name}, which are in Kafka's settings. Run "kontiki users add" for each of these users that has no SCRAM credential`,
      );
  }
  return { refusals: rejections, notes };
}
