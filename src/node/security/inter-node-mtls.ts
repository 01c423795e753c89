/**
 * Inter-node authentication on the controller listener or, in ZooKeeper mode, on the brokers' RPC listener. It uses
 * mutual TLS. A peer is accepted as a cluster node if its certificate maps to this node's principal, or to a principal
 * in `super.users`.
 */
import { assert } from "../../platform/base/assert.js";
import { altNamesOfChain, subjectOfChain } from "../../platform/host/tls/certificate-subject-names.js";
import type { RpcSecurity } from "../../platform/host/rpc/mutual-tls-authentication.js";
import type { PeerTls } from "../../broker/replication/follower/replica-client.js";
import { principalTexts, readSuperUsers } from "../../protocol/security/principal.js";
import {
  tlsClientOptions,
  type ListenerSecurity,
  type ListenerTls,
  type SecurityProtocol,
} from "../../protocol/security/listener-security.js";
import { certificateNames } from "../../protocol/security/principal-mapping.js";
import type { TlsMaterial } from "../../platform/world/tls-option-types.js";
import { isLoopback } from "../parse-addresses.js";
import { SettingsError, type Settings } from "../settings.js";
import { checkServing, principalRules, tlsSecurity } from "./listener-tls-settings.js";

const ACCEPTS = "kontiki.controller.accepts";
const NODES_ONLY = "kontiki.nodes.only.listeners";

export interface NodeSecurity extends Omit<RpcSecurity, "onUntrusted"> {
  /** The listener that the certificates belong to. */
  readonly listener: { readonly name: string; readonly tls: ListenerTls };
}

export interface NodePort {
  /** The listener's name. */
  readonly name: string;
  readonly protocol: SecurityProtocol;
  /** The bind host, or null on a node that only connects to others. */
  readonly host: string | null;
}

/** Returns null for plaintext without authentication. @throws SettingsError */
export function readNodeSecurity(settings: Settings, port: NodePort): NodeSecurity | null {
  const { name, protocol } = port;
  if (protocol !== "PLAINTEXT" && protocol !== "SSL")
    throw new SettingsError(
      `listener ${name}: nodes authenticate to each other with mTLS, not with ${protocol}: use ${name}:SSL in listener.security.protocol.map, with a key store and a trust store on each node. If only cluster nodes can reach the port, ${name}:PLAINTEXT with ${ACCEPTS}=PLAINTEXT runs the listener without authentication`,
    );
  const accepts = readAccepts(settings, port);
  checkOpenPort(settings, port, accepts);
  if (!accepts.tls) return null;
  const own = settings.of(name);
  // Nodes always require client certificates from each other, regardless of ssl.client.auth.
  const tls = checkServing({ ...tlsSecurity(own, name), clients: "required" }, name);
  return {
    accepts,
    serving: tls,
    listener: { name, tls },
    dialling: (host) => (protocol === "SSL" ? tlsClientOptions(tls, host) : null),
    isNode: nodeMatcher(own, tls),
  };
}

/**
 * Returns a check of whether a trusted certificate belongs to a cluster node.
 * @param settings the listener's settings
 */
function nodeMatcher(settings: Settings, tls: ListenerTls): NodeSecurity["isNode"] {
  const principals = principalRules(settings);
  const superUsers = readSuperUsers(settings.text("super.users") ?? "");
  if ("wrong" in superUsers) throw new SettingsError(`super.users: ${superUsers.wrong}`);
  const nameOfOwn = remembered((material) => certificateNames(principals, ownSubject(material))?.name);
  const ownAltNames = remembered((material) => altNamesOfChain(material.own?.chain ?? ""));
  return (subject, altNames = []) => {
    if (subject === null) return false;
    const shown = certificateNames(principals, subject);
    if (subject === "" && (shown?.name ?? "") === "") {
      // A CA can issue any number of certificates with an empty subject: only their alternative names tell them apart.
      const own = ownAltNames(tls.current());
      const coversOwn =
        nameOfOwn(tls.current()) === shown?.name && own.length > 0 && own.every((name) => altNames.includes(name));
      return coversOwn || altNames.some((name) => superUsers.has(`User:${name}`));
    }
    if (shown === null) return false;
    return (
      shown.name === nameOfOwn(tls.current()) ||
      principalTexts({ type: "User", ...shown }).some((text) => superUsers.has(text))
    );
  };
}

/** The principal of a client that presents the listener's own certificate. Null if that identifies nobody. */
export function ownPrincipal(settings: Settings, tls: ListenerTls): string | null {
  const subject = ownSubject(tls.current());
  const name = subject === "" ? undefined : certificateNames(principalRules(settings), subject)?.name;
  return name === undefined ? null : `User:${name}`;
}

function ownSubject(material: TlsMaterial): string {
  return subjectOfChain(material.own?.chain ?? "");
}

/** @param protocols by listener. @throws SettingsError, so that a misspelled name cannot leave a listener open */
export function nodesOnlyListeners(
  settings: Settings,
  protocols: ReadonlyMap<string, SecurityProtocol>,
): readonly string[] {
  const names = settings.list(NODES_ONLY).map((name) => name.toUpperCase());
  for (const name of names) {
    if (protocols.get(name) !== "SSL")
      throw new SettingsError(`${NODES_ONLY}: ${name} must be an SSL listener in listener.security.protocol.map`);
    if (settings.of(name).text("ssl.client.auth") !== "required")
      throw new SettingsError(`${NODES_ONLY}: add listener.name.${name.toLowerCase()}.ssl.client.auth=required`);
  }
  return names;
}

/**
 * Restricts a broker listener to nodes. Otherwise any certificate from the same CA would replace the password that the
 * other listeners require.
 *
 * @param settings of the listener
 */
export function restrictToNodes(settings: Settings, security: ListenerSecurity): ListenerSecurity {
  const { tls } = security;
  assert(tls !== null, "a listener for nodes has TLS");
  const isNode = nodeMatcher(settings, tls);
  const subjectOfOwn = remembered(ownSubject);
  // Mapping rules that were written for clients may not match the nodes' own subject.
  const admits = (subject: string, altNames?: readonly string[]) =>
    (subject !== "" && subject === subjectOfOwn(tls.current())) || isNode(subject, altNames);
  const rejection = `the listener is in ${NODES_ONLY}, and this certificate does not belong to a node`;
  return { ...security, tls: { ...tls, admits, rejection } };
}

function readAccepts(settings: Settings, { name, protocol }: NodePort): NodeSecurity["accepts"] {
  const given = settings.list(ACCEPTS).map((one) => one.toUpperCase());
  if (given.length > 0 && !given.includes(protocol))
    throw new SettingsError(`${ACCEPTS}: add ${protocol}, which the other nodes use for ${name}`);
  const all = given.length === 0 ? [protocol] : given;
  return { plaintext: all.includes("PLAINTEXT"), tls: all.includes("SSL") };
}

/** ACLs would be useless if every client that reaches the quorum could change them. */
function checkOpenPort(settings: Settings, { name, host }: NodePort, accepts: NodeSecurity["accepts"]): void {
  const isGuarded = (settings.text("authorizer.class.name") ?? "") !== "";
  if (!isGuarded || !accepts.plaintext || settings.has(ACCEPTS) || host === null || isLoopback(host)) return;
  throw new SettingsError(
    `authorizer.class.name: every client that reaches the listener ${name} could change ACLs, because the listener is PLAINTEXT: use ${name}:SSL in listener.security.protocol.map, or ${ACCEPTS}=PLAINTEXT if only cluster nodes can reach it`,
  );
}

/** Memoizes `read` by the identity of the TLS material, which changes when certificates are reloaded. */
function remembered<T>(read: (material: TlsMaterial) => T): (material: TlsMaterial) => T {
  let last: { readonly of: TlsMaterial; readonly value: T } | null = null;
  return (material) => {
    if (last?.of !== material) last = { of: material, value: read(material) };
    return last.value;
  };
}

/**
 * TLS identity for connections to other brokers. A broker may have certificates before its own listener has TLS, so
 * that brokers can be migrated one by one.
 * @throws SettingsError
 */
export function readPeerTls(
  settings: Settings,
  listener: { readonly name: string; readonly security: Pick<ListenerSecurity, "tls"> } | undefined,
): PeerTls {
  if (listener === undefined) return null;
  const served = listener.security.tls;
  if (served !== null) return (host) => tlsClientOptions(served, host);
  const own = settings.of(listener.name);
  const stores = [
    "ssl.keystore.location",
    "ssl.keystore.key",
    "ssl.truststore.location",
    "ssl.truststore.certificates",
  ] as const;
  if (!stores.some((one) => own.has(one))) return null;
  const tls = tlsSecurity(own, listener.name);
  return (host) => tlsClientOptions(tls, host);
}
