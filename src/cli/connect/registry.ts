/** The registry of a command: that of --registry, or else the cluster's. */
import { ClusterClient } from "../../client/cluster/cluster-client.js";
import { UsageError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { clusterTransport, hasRegistry } from "../../client/schemas/cluster-transport.js";
import { RegistryClient } from "../../client/schemas/registry-client.js";
import { decodeText } from "../../platform/base/text-file.js";
import { environment, homePath } from "../../platform/host/process/process.js";
import { readFileOf } from "../../tools/common/input-file.js";
import type { RegistryOptions } from "../commands/registry-options.js";
import { type ClusterOptions, type QuorumNeed, withCluster, withWorld } from "../run-command.js";

/** Longer than a Kontiki looks for the registry's leader. */
const STALL_MS = 40_000;
const CA_MAX_BYTES = 4 << 20;

const isRegistryNamed = ({ registry = "" }: RegistryOptions): boolean => registry !== "";

/** For a command that needs the registry alone: with --registry it does not connect to the cluster, and has no client. */
export function withRegistry<T>(
  options: ClusterOptions & RegistryOptions,
  run: (registry: RegistryClient, client?: KafkaClient) => Promise<T>,
  needs: QuorumNeed = "leaders",
): Promise<T> {
  if (isRegistryNamed(options)) return withWorld(() => withNamedRegistry(options, run));
  return withCluster(options, needs, (client) => withRegistryOf(client, options, (registry) => run(registry, client)));
}

/** Nothing connects before the first call. The connection is its own, so a slow registry delays no other request. */
export async function withRegistryOf<T>(
  client: KafkaClient,
  options: RegistryOptions,
  run: (registry: RegistryClient) => Promise<T>,
): Promise<T> {
  if (isRegistryNamed(options)) return withNamedRegistry(options, run);
  if (options.registryCa !== undefined) throw new UsageError("--registry-ca requires --registry");
  const { reach, address, timeoutMs } = client;
  const known = hasRegistry(client) ? (await client.metadata([])).brokers : [];
  const cluster = new ClusterClient({ reach, addresses: [address], timeoutMs }, { known });
  try {
    return await run(new RegistryClient(clusterTransport(cluster)));
  } finally {
    cluster.close();
  }
}

/** For a command that does without: it gets null where there is no registry, and an error if a named one is not there. */
export function withRegistryIfAny<T>(
  client: KafkaClient,
  options: RegistryOptions,
  run: (registry: RegistryClient | null) => Promise<T>,
): Promise<T> {
  if (!isRegistryNamed(options) && options.registryCa === undefined && !hasRegistry(client)) return run(null);
  return withRegistryOf(client, options, async (registry) => {
    if (isRegistryNamed(options)) await registry.exists();
    return run(registry);
  });
}

async function withNamedRegistry<T>(
  { registry = "", registryCa }: RegistryOptions,
  run: (registry: RegistryClient) => Promise<T>,
): Promise<T> {
  const { HttpClient } = await import("../../platform/host/http/client.js");
  const { httpTransport, registryAddress } = await import("../../tools/schemas/http-transport.js");
  const address = registryAddress(registry, environment());
  if (registryCa !== undefined && !address.origin.startsWith("https:"))
    throw new UsageError("--registry-ca requires a --registry that begins with https://");
  const http = new HttpClient(STALL_MS, registryCa === undefined ? null : authorityIn(registryCa));
  try {
    return await run(new RegistryClient(httpTransport(http, address)));
  } finally {
    http.close();
  }
}

function authorityIn(path: string): string {
  const { text } = decodeText(readFileOf("--registry-ca", homePath(path), CA_MAX_BYTES));
  if (text.includes("-----BEGIN CERTIFICATE-----")) return text;
  throw new UsageError(`--registry-ca: ${path} contains no PEM certificate`);
}
