/** Takes protocol, trust and the administrator's login from a node's own settings, where --command-config names those instead of a client's file. */
import { loadSettings } from "../../node/load-settings.js";
import { processConfig } from "../../node/process-config.js";
import type { SaslServerOptions } from "../../protocol/security/sasl/server-options.js";
import type { SaslLogin } from "../../protocol/security/sasl-client.js";
import { UsageError } from "../../client/cluster/errors.js";
import type { Address, ClientSecurity } from "../../client/cluster/kafka-client.js";

/** Every node's file has one of these, and no client's. */
const OF_NODES = ["node.id", "broker.id", "process.roles", "listeners", "zookeeper.connect"] as const;

export function isNodeFile(values: ReadonlyMap<string, string>): boolean {
  return OF_NODES.some((name) => values.has(name));
}

/**
 * @param files     as given to `kontiki node`
 * @param bootstrap the addresses of --bootstrap: their port selects the listener
 * @throws UsageError, SettingsError
 */
export function securityOfNode(
  files: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
  bootstrap: readonly Address[],
): ClientSecurity {
  const file = files.join(",");
  const { listeners } = processConfig(loadSettings(files, environment).settings);
  const ports = new Set(bootstrap.map(({ port }) => port));
  const listener = listeners.find(({ bind, advertised }) => ports.has(bind.port) || ports.has(advertised.port));
  const own = listeners.map(({ name, bind }) => `${bind.port} (${name})`).join(" or ");
  const advice =
    own === ""
      ? "use a broker or client configuration file"
      : `use port ${own} in --bootstrap, or a client configuration file`;
  if (listener === undefined)
    throw new UsageError(`${file}: this node has no client listener on port ${[...ports].join(", ")}; ${advice}`);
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
