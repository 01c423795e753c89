/** `kontiki check`: connects to each broker's advertised address from this machine, and diagnoses failures. */
import { counted } from "../../platform/base/plurals.js";
import { table } from "../../platform/base/terminal-table.js";
import { addressText } from "../../platform/world/host-port-format.js";
import { canDescribeConfigs, configValues } from "../../client/admin/configs.js";
import { withConnections } from "../../client/cluster/cluster-client.js";
import { UserError } from "../../client/cluster/errors.js";
import {
  type Address,
  tlsOptionsFor,
  type KafkaClient,
  type ConnectOptions,
} from "../../client/cluster/kafka-client.js";
import { isLoopback } from "../../node/parse-addresses.js";
import { type ListenerRequirements, probeListener, type ProbeResult } from "../../node/identify-advertised-server.js";
import { UNHEALTHY } from "../common/command-result.js";
import { sharedLines } from "./broker-reported-problems.js";
import { authenticationLines, checkAuthentication, isAuthenticationVerified } from "./check-authentication.js";
import { runningBrokers } from "./unreachable-broker-liveness.js";
import { bucketLines, checkBucket } from "./check-bucket.js";

const PROBE_TIMEOUT_MS = 5_000;
/** The setting to fix if clients are directed to a wrong address. */
const ADVERTISED = "advertised.listeners";

const DIALLED_SETTING = "kontiki.advertise.dialled";

/** Printed for a listener that has no advertised address. See src/broker/server/per-client-advertised-host.ts. */
const DIALLED: readonly string[] = [
  "",
  "This listener has no advertised address, so the address returned to a client depends on how the client connects:",
  table(
    ["CLIENT", "IS SENT TO"],
    [
      ["with TLS", "the host name that the client connected to"],
      ["on the container's host", "localhost"],
      ["on a network of the broker", "the broker's address on that network"],
      ["anywhere else", "the host name of the broker's machine or container"],
    ],
  ),
];

/**
 * @param options `requireAuth`: also fail unless every listener is known to authenticate its clients. `withBucket`: if
 * all brokers are reachable, also test the bucket of tiered storage, which writes to it.
 */
export async function check(client: KafkaClient, { requireAuth = false, withBucket = false } = {}) {
  const { brokers, clusterId } = await client.metadata([]);
  if (brokers.length === 0)
    throw new UserError(`${addressText(client.address)} reports no live brokers: "kontiki status" shows why`);
  const advertised = brokers.map(({ nodeId, host, port }) => ({ id: nodeId, host, port })).sort((a, b) => a.id - b.id);
  const [{ listener, isDialled }, found] = await Promise.all([
    listenerOf(client, advertised),
    Promise.all(
      advertised.map((one) =>
        probeListener(
          client.connectOptions,
          one,
          { id: one.id, clusterId },
          PROBE_TIMEOUT_MS,
          approachOf(client.connectOptions, one.host),
        ),
      ),
    ),
  ]);
  const silent = advertised.filter((_, i) => mayBeDown(found[i])).map(({ id }) => id);
  const runs = silent.length === 0 ? new Map<number, boolean | null>() : await runningBrokers(client, silent);
  const results = advertised.map((one, i) => {
    const running = runs.has(one.id) ? (runs.get(one.id) ?? null) : true;
    const { result, advice } = diagnose(found[i] ?? { kind: "not-a-broker" }, one, client.address);
    const isUnaware = isDialled && advice !== null && found[i]?.kind !== "wrong-certificate-name";
    const toDo = isUnaware ? adviceWhereDialled(listener, client.address, one.port, advertised.length) : advice;
    return { ...one, result, running, advice: running === false ? DOWN : toDo };
  });
  const wrong = results.filter((one) => one.advice !== null);
  const authentication = await checkAuthentication(
    client.connectOptions,
    results.map((one) => ({ ...one, isReachable: one.advice === null })),
  );
  const showsAuthentication = requireAuth || (authentication.enabled ?? client.connectOptions.security !== undefined);
  const isKontiki = client.broker.greeting.state !== null;
  const bucket = withBucket && isKontiki && wrong.length === 0 ? await withConnections(client, checkBucket) : null;
  const healthy =
    wrong.length === 0 && bucket?.result !== "failed" && (!requireAuth || isAuthenticationVerified(authentication));
  const by = listener === null ? "the listener that you connected through" : `listener ${listener}`;
  const rows = results.map((one) => [one.id, addressText(one), one.result]);
  const text = [
    `${addressText(client.address)} responds, and advertises these addresses for ${by}:`,
    table(["BROKER", "ADDRESS", "FROM HERE"], rows),
    wrong.length === 0
      ? `${advertised.length === 1 ? "the broker is" : `all ${advertised.length} brokers are`} reachable from here`
      : summary(wrong, advertised.length, by),
    ...sharedLines(wrong.map(({ id, advice }) => ({ id, text: advice ?? "" }))),
    ...(showsAuthentication ? authenticationLines(authentication) : []),
    ...(bucket === null ? [] : bucketLines(bucket)),
    ...(isDialled && advertised.length === 1 ? DIALLED : []),
  ];
  const data = {
    clusterId,
    bootstrap: addressText(client.address),
    listener,
    dialled: isDialled && advertised.length === 1,
    healthy,
    authentication,
    ...(bucket !== null && { bucket }),
    brokers: results.map(({ id, result, running, advice: toDo, ...at }) => ({
      id,
      address: addressText(at),
      reached: toDo === null,
      result,
      running,
      advice: toDo,
    })),
  };
  return { text: text.join("\n"), data, exitCode: healthy ? 0 : UNHEALTHY };
}

export type CheckReport = Awaited<ReturnType<typeof check>>["data"];

const DOWN = 'the broker is down: restart it; "kontiki status" shows details';

/** Whether no broker responded, which means that either the address is wrong or the broker is down. */
function mayBeDown(found: ProbeResult | undefined): boolean {
  return found?.kind === "not-a-broker" || (found?.kind === "unreachable" && found.code !== "untrusted");
}

/** @param wrong the unreachable brokers. `running` is null if unknown. */
function summary(
  wrong: readonly { readonly id: number; readonly running: boolean | null }[],
  count: number,
  by: string,
): string {
  const of = (some: readonly unknown[]) =>
    `${some.length} of ${counted(count, "broker")} ${some.length === 1 ? "is" : "are"}`;
  const there = wrong.filter((one) => one.running !== false);
  const unsure = there.filter((one) => one.running === null);
  if (there.length === 0) return `${of(wrong)} down`;
  if (unsure.length === there.length)
    return `${of(there)} not reachable from here: either down (see "kontiki status"), or not at the address that ${by} advertises`;
  const also =
    unsure.length === 0 ? "" : `; of these, ${unsure.map(({ id }) => id).join(", ")} may be down: see "kontiki status"`;
  return `${by} is misconfigured for clients on this machine: ${of(there)} not reachable at the advertised address${also}`;
}

/** Derives the probe's TLS and authentication options from this command's security settings. */
function approachOf({ security }: ConnectOptions, host: string): ListenerRequirements {
  if (security === undefined) return {};
  const tls = tlsOptionsFor(security, host);
  return { ...(tls === undefined ? {} : { tls: () => tls }), wantsLogin: security.sasl !== null };
}

interface Diagnosis {
  readonly result: string;
  /** The suggested fix, or null if the address is correct. */
  readonly advice: string | null;
}

/**
 * The advice contains no broker ids, so that brokers with the same problem share one line.
 * @param reached an address at which a broker responded
 */
export function diagnose(found: ProbeResult, at: Address, reached: Address): Diagnosis {
  switch (found.kind) {
    case "expected-broker":
      return { result: "reached", advice: null };
    case "other-node":
      return {
        result: found.id === null ? "another broker answers" : `broker ${found.id} answers`,
        advice: `several brokers share one address, for example behind a load balancer. A shared address works only for bootstrapping. Give each broker its own address, with {id} in ${ADVERTISED}`,
      };
    case "other-cluster":
      return {
        result: "another cluster answers",
        advice: `cluster ${found.clusterId} uses the same name or port: change ${ADVERTISED} of one of the two clusters`,
      };
    case "controller":
      return {
        result: "a controller answers",
        advice: `this is the port of a controller, which serves no clients: correct it in ${ADVERTISED}`,
      };
    case "not-a-broker":
      return {
        result: "no broker answers",
        advice:
          "the port accepts connections but does not respond to Kafka requests: it may belong to another service, require TLS, or be a load balancer or port forward without a broker behind it",
      };
    case "wrong-certificate-name":
      return {
        result: "certificate for another name",
        advice: `add every host name in ${ADVERTISED} to the certificate`,
      };
    case "unreachable":
      return { result: REASON[found.code] ?? "not reachable", advice: adviceFor(found.code, at, reached) };
  }
}

const REASON: { readonly [code: string]: string } = {
  unresolved: "the name does not resolve",
  refused: "refused",
  "timed-out": "no answer in time",
  unreachable: "no route",
  reset: "connection reset",
  untrusted: "TLS refused",
};

function adviceFor(code: string, at: Address, reached: Address): string {
  if (code === "untrusted")
    return "this client trusts the bootstrap broker's certificate, but not this broker's: sign all broker certificates with the same CA, or add the other CA to ssl.truststore.location";
  const isSameHost = at.host === reached.host || (isLoopback(at.host) && isLoopback(reached.host));
  if (isSameHost && at.port !== reached.port)
    return `port ${reached.port} of the same machine responds: ${ADVERTISED} must contain the port that clients connect to (of a NodePort, load balancer or container), not the port that the broker listens on`;
  if (isLoopback(at.host))
    return `${at.host} means the client's own machine, and no broker listens on that port here: set ${ADVERTISED} to a name or address that other machines can reach`;
  if (isInternal(at.host))
    return `this name or address exists only in the brokers' own network${isLoopback(reached.host) ? ", and a port forward reaches only one broker" : ""}: connect from inside that network, or through an external listener (in the chart: listeners.external.enabled, and --bootstrap with its port)`;
  if (code === "unresolved")
    return `add the host name to the DNS that these clients use, or set ${ADVERTISED} to a name that they can resolve`;
  if (code === "refused")
    return `nothing is listening at this address: the port in ${ADVERTISED} is not forwarded to the broker, or the broker has just stopped (see "kontiki status")`;
  return "packets do not reach the broker: check firewalls, security groups and network policies, and that the address is routable from this machine";
}

/** Names that Kubernetes gives to pods and services, and names without a dot, which resolve in one network only. */
function isInternal(host: string): boolean {
  return /\.svc(\.|$)|\.local$/.test(host) || !/[.:]/.test(host);
}

/** Finds the listener that advertises these addresses, if this user may describe broker configs. */
async function listenerOf(
  client: KafkaClient,
  advertised: readonly (Address & { readonly id: number })[],
): Promise<{ readonly listener: string | null; readonly isDialled: boolean }> {
  const unknown = { listener: null, isDialled: false };
  if (!canDescribeConfigs(client) || !(await client.may("describe-configs"))) return unknown;
  const names = [ADVERTISED, "listeners"];
  const ids = advertised.map(({ id }) => String(id));
  const settings = await configValues(client, "broker", ids, [...names, DIALLED_SETTING]);
  const at = advertised.find((one) => (settings.get(String(one.id))?.size ?? 0) > 0); // a broker describes only itself
  if (at === undefined) return unknown;
  const own = settings.get(String(at.id));
  const listeners = names.flatMap((name) => own?.get(name)?.split(",") ?? []).map((one) => one.trim());
  const exact = listeners.find((one) => one.endsWith(`://${addressText(at)}`));
  const open = listeners.find((one) => ["", "0.0.0.0", "[::]"].some((host) => one.endsWith(`://${host}:${at.port}`)));
  return {
    listener: (exact ?? open)?.split("://")[0]?.toUpperCase() ?? null,
    isDialled: own?.get(DIALLED_SETTING) === "true" && exact === undefined && open !== undefined,
  };
}

/** @param reached the address that this client connected to @param port the port that the broker listens on */
function adviceWhereDialled(listener: string | null, reached: Address, port: number, brokers: number): string {
  const scheme = `${listener ?? "PLAINTEXT"}://`;
  const variable = `KAFKA_ADVERTISED_LISTENERS=${scheme}`;
  // Without KAFKA_LISTENERS, the container would listen on the advertised port, to which nothing is forwarded.
  const keepPort =
    brokers === 1 && port === reached.port ? "" : ` and, unless it is already set, KAFKA_LISTENERS=${scheme}:${port}`;
  return brokers === 1
    ? `a broker cannot detect the address and port that are forwarded to it: start it with ${variable}${addressText(reached)}${keepPort}`
    : `in a multi-broker cluster, every broker must advertise the address that clients use: start each with ${variable}HOST:PORT${keepPort}`;
}
