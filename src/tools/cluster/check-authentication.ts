/** The part of `kontiki check` that reads each broker's settings and reports listeners that bypass authentication. */
import { canDescribeConfigs, type ConfigValues, describeConfigs, valuesOf } from "../../client/admin/configs.js";
import { nullOnError } from "../../client/cluster/errors.js";
import { type Address, KafkaClient, type ConnectOptions } from "../../client/cluster/kafka-client.js";
import {
  authenticatesClients,
  type UnauthenticatedListener,
  unauthenticatedListeners,
} from "../../protocol/security/unauthenticated-listeners.js";
import { sharedLines } from "./broker-reported-problems.js";

const CONNECT_MS = 5_000;

export interface AuthenticationReport {
  /** Whether any listener authenticates clients; null if unreadable settings leave that unknown. */
  readonly enabled: boolean | null;
  readonly bypasses: readonly (UnauthenticatedListener & { readonly broker: number })[];
  /** Brokers whose settings could not be read. */
  readonly unchecked: readonly number[];
}

type Broker = Address & { readonly id: number; readonly isReachable: boolean };

export async function checkAuthentication(
  connectOptions: ConnectOptions,
  brokers: readonly Broker[],
): Promise<AuthenticationReport> {
  const all = await Promise.all(
    brokers.map(async (broker) => ({
      id: broker.id,
      values: broker.isReachable ? await nullOnError(readSettings(connectOptions, broker)) : null,
    })),
  );
  const unchecked = all.filter(({ values }) => values === null).map(({ id }) => id);
  const checked = all.flatMap(({ id, values }) =>
    values === null ? [] : [{ id, setting: (name: string) => values.get(name) ?? null }],
  );
  const usesSasl = (connectOptions.security?.sasl ?? null) !== null;
  if (!usesSasl && !checked.some(({ setting }) => authenticatesClients(setting)))
    return { enabled: unchecked.length === 0 ? false : null, bypasses: [], unchecked };
  const bypasses = checked.flatMap(({ id, setting }) =>
    unauthenticatedListeners(setting).map((found) => ({ broker: id, ...found })),
  );
  return { enabled: true, bypasses, unchecked };
}

/**
 * Returns null if the user lacks permission, for other Kafka implementations, whose nodes authenticate differently, and
 * for Kontiki before 0.4.0, which does not report per-listener `ssl.client.auth`.
 */
async function readSettings(connectOptions: ConnectOptions, { id, host, port }: Broker): Promise<ConfigValues | null> {
  const client = await KafkaClient.connect(connectOptions, [{ host, port }], CONNECT_MS);
  try {
    if (!canDescribeConfigs(client) || !(await client.may("describe-configs"))) return null;
    const [{ configs }] = await describeConfigs(client, "broker", [String(id)]);
    const values = valuesOf(configs);
    return values.has("kontiki.nodes.only.listeners") ? values : null;
  } finally {
    client.close();
  }
}

export function isAuthenticationVerified({ enabled, bypasses, unchecked }: AuthenticationReport): boolean {
  return enabled === true && bypasses.length === 0 && unchecked.length === 0;
}

export function authenticationLines(report: AuthenticationReport): readonly string[] {
  if (report.enabled === false) return ["warning: no listener authenticates its clients: see docs/operate/security.md"];
  if (isAuthenticationVerified(report)) return ["the brokers' settings show no listener that bypasses authentication"];
  const text =
    "not checked for listeners that bypass authentication: this check requires a reachable broker with Kontiki 0.4.0 or later, and the DescribeConfigs permission on the cluster";
  const warnings = sharedLines(report.bypasses.map(({ broker, detail }) => ({ id: broker, text: detail })));
  const notes = sharedLines(report.unchecked.map((id) => ({ id, text })));
  return [...warnings.map((line) => `warning: ${line}`), ...notes.map((line) => `note: ${line}`)];
}
