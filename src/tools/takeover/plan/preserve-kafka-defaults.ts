/**
 * Broker defaults are not in the metadata, and a node's may differ from Kafka's because of its configuration file or
 * Kafka's version. In that case, Kafka's value is stored as a dynamic setting, which overrides all files.
 */
import { firstSettings } from "../../../controller/coordination/decide/configs.js";
import { brokerSetting } from "../../../controller/metadata/broker-settings.js";
import { MIN_ISR, MIN_ISR_ENTRY, OVERRIDES } from "../../../controller/metadata/default-min-isr.js";
import { UNDER_PRESSURE } from "../../../controller/metadata/setting-layers.js";
import { invalidReason } from "../../../controller/metadata/parse-setting-value.js";
import { listed } from "../../../platform/format/lists.js";
import type { Origin } from "../types.js";
import { WARNING } from "../warning-marker-phrases.js";
import { raisedToMin } from "./validate-dynamic-settings.js";
import type { FindingsBuilder } from "./findings-builder.js";
import type { Compared, Stored } from "./effective-settings.js";
import { STORABLE } from "./compared-settings.js";

export const UNCLEAN = "unclean.leader.election.enable";

/** @param stored the dynamic settings of the first metadata image; each `Compared.node` reflects changes to it */
export function keepKafkasDefaults(
  origin: Origin,
  nodes: readonly Compared[],
  stored: Stored,
  findings: FindingsBuilder,
): void {
  const brokers = nodes.filter(({ inventory }) => inventory.roles.broker);
  const lines = new Set<string>();
  const store = (broker: string, name: string, value: string) => {
    const wrong = invalidReason(brokerSetting(name) ?? { type: "string" }, value);
    if (wrong !== null) findings.reject("invalid-setting", `${name}=${value} in Kafka's settings ${wrong}: correct it`);
    stored.set("broker", broker, name, value);
    lines.add(`${name}=${value}${broker === "" ? "" : ` on broker ${broker}`}`);
  };

  for (const name of STORABLE.filter((one) => one !== MIN_ISR && one !== UNCLEAN)) {
    const wanted = ({ kafka }: Compared) => raisedToMin(name, kafka.value(name));
    const differing = () => brokers.filter((broker) => broker.node.value(name) !== wanted(broker));
    const [value, ...others] = new Set(brokers.map(wanted));
    if (value !== undefined && others.length === 0 && differing().length > 0) store("", name, value);
    for (const broker of differing()) store(String(broker.inventory.nodeId), name, wanted(broker));
  }

  // Controllers use these two settings, so each needs one cluster-wide value. The lowest min.insync.replicas keeps
  // every writable partition writable.
  const min = Math.min(...(brokers.length > 0 ? brokers : nodes).map(({ kafka }) => Number(kafka.value(MIN_ISR))));
  const electors = nodes.filter(({ inventory }) => (origin === "kraft" ? inventory.wasVoter : inventory.roles.broker));
  const isUnclean = (electors.length > 0 ? electors : nodes).every(({ kafka }) => kafka.value(UNCLEAN) === "true");
  for (const [name, value] of [
    [MIN_ISR, String(min)],
    [UNCLEAN, String(isUnclean)],
  ] as const) {
    const differs = nodes.some(({ node }) => node.value(name) !== value);
    removeFromEachBroker(stored, name);
    if (differs || nodes.some(({ node }) => node.value(name) !== value)) store("", name, value);
  }

  // A broker does not start with a higher value in its file, unless the stored value overrides it on purpose.
  const inFiles = Math.max(...nodes.map(({ inventory }) => Number(inventory.settings.node[MIN_ISR] ?? 0)));
  if (inFiles > min) stored.set("broker", MIN_ISR_ENTRY, OVERRIDES, String(inFiles));

  const first = firstSettings(String(min));
  // A Kontiki cluster without one of the other initial settings predates it, and keeps its old behavior.
  for (const [name, value] of first)
    if (name === MIN_ISR || origin !== "kontiki-zookeeper") stored.set("broker", "", name, value);
  if (lines.size > 0)
    findings.note(
      `Kafka's values are preserved as dynamic settings, which override the nodes' configuration files: ${listed([...lines])}`,
    );
}

/** Disables deletion under disk pressure: deleting a hard-linked segment frees no space, so all would be deleted. */
export function keepUnderPressure(nodes: readonly Compared[], stored: Stored, findings: FindingsBuilder): void {
  let wasDeleting = false;
  for (const { type, name, values } of stored.all())
    if (values[UNDER_PRESSURE]?.trim() === "delete") {
      stored.set(type, name, UNDER_PRESSURE, null);
      wasDeleting = true;
    }
  const isInFile = nodes.some(({ node }) => node.value(UNDER_PRESSURE) === "delete");
  if (isInFile) stored.set("broker", "", UNDER_PRESSURE, "keep");
  if (wasDeleting || isInFile)
    findings.note(
      `${WARNING.notCarriedOver}: ${UNDER_PRESSURE}=delete (deleting segments frees no disk space until you run "kontiki takeover finish"; set it again after that)`,
    );
}

function removeFromEachBroker(stored: Stored, key: string): void {
  for (const { type, name } of stored.all()) if (type === "broker" && name !== "") stored.set(type, name, key, null);
}
