/**
 * Derives the address, security protocol, TLS trust and admin credentials from a node's configuration, if
 * --command-config points to a node's file instead of a client's.
 */
import type { ListenerConfig } from "../../node/config.js";
import { isWildcard } from "../../node/parse-addresses.js";
import { readInputFile } from "../../platform/host/disk/read-user-file.js";
import { otherNamesOf } from "../../platform/host/tls/certificate-subject-names.js";
import { isInImage } from "../../platform/host/process/container-file-helpers.js";
import { addressText } from "../../platform/world/host-port-format.js";
import { addresses } from "../../tools/common/parse-option-values.js";
import { loadSettings } from "../../node/load-settings.js";
import { processConfig } from "../../node/process-config.js";
import type { SaslServerOptions } from "../../protocol/security/sasl/server-options.js";
import type { SaslLogin } from "../../protocol/security/sasl-client.js";
import { UsageError } from "../../client/cluster/errors.js";
import type { Address, ClientSecurity } from "../../client/cluster/kafka-client.js";

export function isNodeFile(values: ReadonlyMap<string, string>, fileCount: number): boolean {
  const hasAny = (...names: readonly string[]) => names.some((name) => values.has(name));
  if (hasAny("node.id", "broker.id", "process.roles")) return true;
  // A Connect worker also has `listeners`, and an old consumer has `zookeeper.connect`.
  return (
    !hasAny("bootstrap.servers") &&
    (hasAny("listeners", "zookeeper.connect") || (fileCount > 1 && !hasAny("security.protocol")))
  );
}

/** @param files as given to `kontiki node`. @throws SettingsError */
export function nodeFile(files: readonly string[], environment: Readonly<Record<string, string | undefined>>) {
  const { listeners, dataDirectory } = processConfig(loadSettings(files, environment).settings);
  return {
    bootstrap(fallback: string): string {
      const listener = listenerAt(listeners, fallback === "" ? [] : addresses(fallback)) ?? listeners[0];
      // A container often cannot reach the address that its own broker advertises.
      if (listener === undefined || isInImage()) return fallback;
      const { advertised, bind } = listener;
      // On the node's own machine, the advertised address may be behind NAT, or still lead to a previous cluster.
      const isLocal = acceptsLoopback(listener) && !("wrong" in readInputFile(`${dataDirectory}/meta.properties`));
      return addressText(advertised.host === "" || isLocal ? { host: "127.0.0.1", port: bind.port } : advertised);
    },
    security: (bootstrap: readonly Address[]) => securityOfNode(files.join(","), listeners, bootstrap),
  };
}

function acceptsLoopback({ bind: { host }, security: { tls } }: ListenerConfig): boolean {
  if (!["", "127.0.0.1"].includes(host) && !isWildcard(host)) return false;
  return tls?.checksNames !== true || otherNamesOf(tls.current().own?.chain ?? "", "127.0.0.1") === null;
}

function listenerAt(listeners: readonly ListenerConfig[], bootstrap: readonly Address[]): ListenerConfig | undefined {
  return listeners.find(({ bind, advertised }) =>
    bootstrap.some(({ port }) => port === bind.port || port === advertised.port),
  );
}

function securityOfNode(
  file: string,
  listeners: readonly ListenerConfig[],
  bootstrap: readonly Address[],
): ClientSecurity {
  const listener = listenerAt(listeners, bootstrap);
  const own = listeners.map(({ name, bind }) => `${bind.port} (${name})`).join(" or ");
  const advice =
    own === ""
      ? "use a broker or client configuration file"
      : `use port ${own} in --bootstrap, or a client configuration file`;
  if (listener === undefined)
    throw new UsageError(
      `${file}: this node has no client listener on port ${[...new Set(bootstrap.map(({ port }) => port))].join(", ")}; ${advice}`,
    );
  const { tls, sasl } = listener.security;
  return { file, tls, sasl: sasl === null ? null : administrator(sasl, file) };
}

function administrator({ administrator: own, mechanisms }: SaslServerOptions, file: string): SaslLogin {
  const mechanism = (["SCRAM-SHA-512", "SCRAM-SHA-256", "PLAIN"] as const).find((one) => mechanisms.includes(one));
  if (own === null || mechanism === undefined)
    throw new UsageError(
      own === null
        ? `${file}: this listener requires authentication, but kontiki.admin.user is not set: use a client configuration file`
        : `${file}: this listener accepts only tokens: use a client configuration file that provides a token`,
    );
  return { mechanism, user: own.name, password: own.password };
}
