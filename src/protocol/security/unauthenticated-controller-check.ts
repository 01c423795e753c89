/**
 * Detects settings that enable ACLs or authentication but leave a port for nodes open, and explains how to secure it.
 * Any client that reaches the controller listener counts as a node, and can change ACLs and users. Apache Kafka lets
 * brokers register on such a listener only if the anonymous user is authorized.
 */
import { ANONYMOUS, readSuperUsers } from "./principal.js";
import { nodePortBypass, type SecuritySettingName, type SettingLookup } from "./unauthenticated-listeners.js";

const ACCEPTS = "kontiki.controller.accepts";
const MAP = "listener.security.protocol.map";

export interface Exposure {
  /** Describes the exposed listener and the settings that secure it. */
  readonly why: string;
  /** Whether the node must not start. Otherwise it warns. */
  readonly isRejected: boolean;
}

/**
 * @param setting returns a setting's effective value, or null
 * @returns null if the listener is secured, or declared to be protected by other means
 */
export function exposureOf(setting: SettingLookup): Exposure | null {
  const ofAcls = aclExposure(setting);
  const why = ofAcls?.isRejected === true ? null : nodePortBypass(setting);
  return why === null ? ofAcls : { why, isRejected: true };
}

/** The part of `exposureOf` that concerns ACLs. */
export function aclExposure(setting: SettingLookup): Exposure | null {
  const itemsOf = (name: SecuritySettingName) =>
    (setting(name) ?? "")
      .toUpperCase()
      .split(",")
      .map((one) => one.trim())
      .filter((one) => one !== "");
  if ((setting("authorizer.class.name") ?? "") === "") return null;
  const superUsers = readSuperUsers(setting("super.users") ?? "");
  if (!("wrong" in superUsers) && superUsers.has(`${ANONYMOUS.type}:${ANONYMOUS.name}`)) return null;
  const names = itemsOf("controller.listener.names");
  const own = itemsOf("listeners").map((one) => one.split(":")[0] ?? "");
  // A node without the controller role connects to the first controller listener.
  const listener = own.find((one) => names.includes(one)) ?? names[0];
  if (listener === undefined) return null; // there is no quorum
  const protocols = new Map(itemsOf(MAP).map((one) => one.split(":").map((part) => part.trim()) as [string, string]));
  const accepts = itemsOf(ACCEPTS);
  const isOpen =
    accepts.length === 0 ? protocols.get(listener) !== "SSL" : accepts.length > 1 && accepts.includes("PLAINTEXT");
  if (!isOpen) return null;
  const map = [...protocols.set(listener, "SSL")].map((pair) => pair.join(":")).join(",");
  const closes =
    accepts.length > 1
      ? `once all nodes use TLS on this listener, set ${ACCEPTS}=SSL`
      : `to secure the listener without downtime, give each node a certificate and the two settings "${MAP}=${map}" and "${ACCEPTS}=PLAINTEXT,SSL" (see docs/operate/security.md); if only nodes can reach it, set ${ACCEPTS}=PLAINTEXT`;
  return {
    why: `ACLs are enabled, but any client that reaches the controller listener ${listener} can change them, because it accepts plaintext: ${closes}`,
    isRejected: accepts.length === 0 && setting("allow.everyone.if.no.acl.found") !== "true",
  };
}
