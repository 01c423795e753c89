/** Opens the schema registry for a command: the registry given by --registry, or otherwise the cluster's. */
import { ClusterClient } from "../../client/cluster/cluster-client.js";
import { UsageError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { clusterTransport, hasRegistry } from "../../client/schemas/cluster-transport.js";
import { RegistryClient } from "../../client/schemas/registry-client.js";
import { decodeText } from "../../platform/base/detect-text-encoding.js";
import { environment, homePath } from "../../platform/host/process/args-env-stdio.js";
import { readFileOf } from "../../tools/common/input-file.js";
import type { RegistryOptions } from "../commands/schema-registry-options.js";
import { type ClusterOptions, type QuorumNeed, withCluster, withWorld } from "../run-cluster-command.js";
import { REGISTRY_URL } from "./profile-file.js";

/** Longer than the time that a Kontiki node spends looking for the registry leader. */
const STALL_MS = 40_000;
const CA_MAX_BYTES = 4 << 20;

const isRegistryNamed = ({ registry = "" }: RegistryOptions): boolean => registry !== "";

/**
 * For commands that need only the registry. With --registry, no cluster connection is opened and `client` is undefined.
 */
export function withRegistry<T>(
  options: ClusterOptions & RegistryOptions,
  run: (registry: RegistryClient, client?: KafkaClient) => Promise<T>,
  needs: QuorumNeed = "leaders",
): Promise<T> {
  if (isRegistryNamed(options)) return withWorld(() => withNamedRegistry(options, run));
  return withCluster(options, needs, (client) => withRegistryOf(client, options, (registry) => run(registry, client)));
}

/** The registry client connects lazily and uses its own connection, so a slow registry delays no other requests. */
export async function withRegistryOf<T>(
  client: KafkaClient,
  options: RegistryOptions,
  run: (registry: RegistryClient) => Promise<T>,
): Promise<T> {
  if (isRegistryNamed(options)) return withNamedRegistry(options, run);
  if (options.registryCa !== undefined) throw new UsageError("--registry-ca requires --registry");
  const { connectOptions, address, timeoutMs } = client;
  const known = hasRegistry(client) ? (await client.metadata([])).brokers : [];
  const cluster = new ClusterClient({ connectOptions, addresses: [address], timeoutMs }, { known });
  try {
    return await run(new RegistryClient(clusterTransport(cluster)));
  } finally {
    cluster.close();
  }
}

/**
 * For commands where the registry is optional. Passes null if there is none, but fails if --registry is unreachable.
 */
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
  { registry = "", registryCa, clientFile }: RegistryOptions & Pick<ClusterOptions, "clientFile">,
  run: (registry: RegistryClient) => Promise<T>,
): Promise<T> {
  const { HttpClient } = await import("../../platform/host/http/client.js");
  const { httpTransport, registryAddress } = await import("../../tools/schemas/http-transport.js");
  const address = registryAddress(registry, environment());
  const exported = environment()["KONTIKI_REGISTRY"] || registry;
  const isReplacedByProfile = exported !== registry && clientFile?.values.get(REGISTRY_URL) === registry;
  if (isReplacedByProfile && address.authorization !== registryAddress(registry, {}).authorization)
    throw new UsageError(
      "the profile has another registry than KONTIKI_REGISTRY, and would receive its credentials: unset KONTIKI_REGISTRY_LOGIN and KONTIKI_REGISTRY_TOKEN",
    );
  const http = new HttpClient(STALL_MS, registryCa === undefined ? null : authorityIn(registryCa, address.origin));
  try {
    return await run(new RegistryClient(httpTransport(http, address)));
  } finally {
    http.close();
  }
}

export function authorityIn(path: string, origin: string): string {
  if (!origin.startsWith("https:"))
    throw new UsageError("--registry-ca requires a --registry that begins with https://");
  const { text } = decodeText(readFileOf("--registry-ca", homePath(path), CA_MAX_BYTES));
  if (text.includes("-----BEGIN CERTIFICATE-----")) return text;
  throw new UsageError(`--registry-ca: ${path} contains no PEM certificate`);
}
