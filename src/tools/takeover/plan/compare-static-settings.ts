/**
 * Compares read-only settings, which cannot be preserved dynamically. A harmful difference is an error that names the
 * line to add.
 */
import { readSuperUsers } from "../../../protocol/security/principal.js";
import type { BrokerSettingName } from "../../../controller/metadata/broker-settings.js";
import type { FindingsBuilder } from "./findings-builder.js";
import type { Compared } from "./effective-settings.js";
import { READ_AT_START, type Tolerance } from "./compared-settings.js";

const AUTHORIZER = "authorizer.class.name";
const STANDARD_AUTHORIZER = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
const UNRULED = "allow.everyone.if.no.acl.found";

export function checkStaticSettings(broker: Compared, hasAcls: boolean, findings: FindingsBuilder): void {
  const { inventory, kafka, node } = broker;
  for (const [name, tolerance] of READ_AT_START) {
    const [was, is] = [kafka.value(name), node.value(name)];
    if (was === is) continue;
    if (!isTolerated(tolerance, Number(was), Number(is))) rejectDifference(broker, name, findings);
    else
      findings.noteFor(String(inventory.nodeId), (ids) => `${name} was ${was} in Kafka, and is ${is} on node ${ids}`);
  }
  checkRights(broker, hasAcls, findings);
}

function isTolerated(tolerance: Tolerance, was: number, is: number): boolean {
  return tolerance === "any" || (tolerance === "at-least" && is >= was) || (tolerance === "at-most" && is <= was);
}

function checkRights(broker: Compared, hasAcls: boolean, findings: FindingsBuilder): void {
  const { inventory, kafka, node } = broker;
  const id = String(inventory.nodeId);
  const reject = (sentence: (ids: string) => string) => findings.rejectFor(id, "authorizer", sentence);
  const [had, has] = [kafka.value(AUTHORIZER) !== "", node.value(AUTHORIZER) !== ""];
  const line = `${AUTHORIZER}=${STANDARD_AUTHORIZER}`;
  if (had && !has)
    return reject((ids) => `Kafka has an authorizer, but node ${ids} would allow every request: add ${line}`);
  if (has && !had)
    return reject(
      (ids) =>
        `node ${ids} has an authorizer, but Kafka's settings have none, so clients may be locked out: remove ${AUTHORIZER} until the takeover is done, or add it to Kafka's settings if Kafka ran with an authorizer`,
    );
  if (!has) {
    if (!hasAcls) return;
    if (kafka.given(AUTHORIZER) === "" || node.given(AUTHORIZER) === "")
      return findings.note("the ACLs are carried over, but have no effect without an authorizer");
    return reject(
      (ids) =>
        `the cluster has ACLs, but node ${ids} would allow every request: add ${line} and Kafka's super.users, or the line "${AUTHORIZER}=" if Kafka ran without an authorizer`,
    );
  }
  if (kafka.value(UNRULED) !== node.value(UNRULED)) rejectDifference(broker, UNRULED, findings);
  const [were, are] = [superUsers(kafka.value("super.users")), superUsers(node.value("super.users"))];
  if (were.some((user) => !are.includes(user))) rejectDifference(broker, "super.users", findings);
  for (const user of are.filter((one) => !were.includes(one)))
    findings.noteFor(user, (users) => `super users that Kafka did not have: ${users}`);
}

/** A new cluster checks this when its first broker registers, but the takeover's first image already has brokers. */
export function checkExposure({ inventory }: Compared, findings: FindingsBuilder): void {
  if (inventory.settings.isExposed === true)
    findings.rejectFor(
      String(inventory.nodeId),
      "exposed-controllers",
      (ids) =>
        `any client that can reach the controller listener could bypass authentication and ACLs, because the listener accepts plaintext: on node ${ids}, map the listener to SSL in listener.security.protocol.map, or add kontiki.controller.accepts=PLAINTEXT if only the nodes can reach it`,
    );
}

function superUsers(text: string): readonly string[] {
  const users = readSuperUsers(text);
  return "wrong" in users ? [text] : [...users];
}

function rejectDifference(
  { inventory, kafka, node }: Compared,
  name: BrokerSettingName,
  findings: FindingsBuilder,
): void {
  const [was, is] = [kafka.value(name), node.value(name)];
  findings.rejectFor(
    String(inventory.nodeId),
    "setting-differs",
    (ids) => `${name} would be ${is === "" ? "empty" : is} on node ${ids}, unlike in Kafka: add ${name}=${was}`,
  );
}
