/** Decides what a comparison runs, and rejects impossible combinations before anything starts. */

/**
 * `existing` marks scenarios that need only a client connection. `module` is the file in scenarios/ that exports a
 * function with the scenario's name in camel case. With `warmsOnce`, that function only warms up a cluster, and returns
 * the turns of one round on it.
 */
export const SCENARIOS = {
  steady: {
    module: "steady",
    existing: true,
    warmsOnce: true,
    about: "throughput, CPU and latency of a warm cluster with default clients",
  },
  "steady-zstd": { module: "steady", existing: true, warmsOnce: true, about: "the same with compression.type=zstd" },
  production: {
    module: "steady",
    warmsOnce: true,
    about: "the same with SASL_SSL, JSON in zstd and lz4, and TLS and 2 ms RTT between brokers",
  },
  workloads: { module: "workloads", warmsOnce: true, about: "consuming, small records and tuned batches, when warm" },
  distance: { module: "distance", warmsOnce: true, about: "latency and throughput of one partition at 20 ms RTT" },
  produce: {
    module: "throughput",
    existing: true,
    about: "throughput by record size, producers, partitions and compression",
  },
  consume: { module: "throughput", existing: true, about: "reading from the page cache and from disk" },
  wire: { module: "throughput", about: "throughput with a client that uses almost no CPU" },
  durability: { module: "throughput", about: "both systems acknowledging from disk, and both from memory" },
  tls: { module: "tls", about: "producing and consuming with and without TLS" },
  "other-clients": { module: "other-clients", about: "kafkajs and librdkafka with their default settings" },
  "failover-kill": { module: "failover", about: "the gap in acknowledgements after kill -9 of a leader" },
  "failover-freeze": { module: "failover", about: "the same after SIGSTOP" },
  "failover-stop": { module: "failover", about: "the same after SIGTERM" },
  "failover-rolling": { module: "failover", about: "the same during a rolling restart" },
  "failover-controller": {
    module: "failover",
    about: "from kill -9 of the active controller to the next created topic",
  },
  start: { module: "lifecycle", about: "from process start to the first acknowledged record" },
  footprint: { module: "lifecycle", about: "memory, CPU and wake-ups of idle nodes" },
  metadata: { module: "lifecycle", about: "creating and deleting topics" },
};
const NAMES = Object.keys(SCENARIOS);

export const ALIASES = {
  all: NAMES,
  failover: NAMES.filter((name) => name.startsWith("failover-")),
  rest: ["footprint"],
  latency: ["steady"],
  partitions: ["produce"],
};

/** Returns the order of the systems for one case. The first system changes with every case, and with every round. */
export const turnOrder = (systems, round, caseIndex) =>
  systems.map((_, i) => systems[(round + caseIndex + i) % systems.length]);

export const OPTIONS = {
  quick: { type: "boolean" },
  rounds: { type: "string" },
  "max-warm-up": { type: "string" },
  systems: { type: "string" },
  "default-systems": { type: "string" }, // set by main.mjs
  against: { type: "string" },
  only: { type: "string" },
  out: { type: "string" },
  cluster: { type: "string", multiple: true },
  "client-config": { type: "string", multiple: true },
  replicas: { type: "string" },
};

function check(condition, message) {
  if (!condition) throw new Error(message);
}

function positive(option, value) {
  check(/^[1-9]\d*$/.test(value), `--${option} must be a positive integer`);
  return Number(value);
}

function namedValues(option, placeholder, given = []) {
  const values = new Map();
  for (const text of given) {
    const [, name, value] = /^([\w-]+)=(.+)$/.exec(text) ?? [];
    check(name !== undefined, `--${option} takes NAME=${placeholder}`);
    check(!values.has(name), `--${option} names ${name} twice`);
    values.set(name, value);
  }
  return values;
}

function existingClusters(options, scenarios) {
  check(!options.systems && !options.against, "--cluster cannot be combined with --systems or --against");
  const supported = NAMES.filter((name) => SCENARIOS[name].existing);
  for (const name of scenarios)
    check(
      supported.includes(name),
      `${name} needs brokers that the benchmark starts and controls. With --cluster, choose from: ${supported.join(", ")}`,
    );
  const clusters = namedValues("cluster", "HOST:PORT", options.cluster);
  const configs = namedValues("client-config", "FILE", options["client-config"]);
  for (const name of configs.keys()) check(clusters.has(name), `--client-config names ${name}, but no --cluster does`);
  return [...clusters].map(([name, bootstrap]) => {
    const isValid = bootstrap.split(",").every((address) => /^([\w.-]+|\[[\da-f:]+\]):\d+$/i.test(address));
    check(isValid, `each address of --cluster ${name} must be HOST:PORT`);
    return { name, bootstrap, config: configs.get(name) };
  });
}

function localSystems(options, scenarios) {
  check(!options["client-config"] && !options.replicas, "--client-config and --replicas need --cluster");
  const kinds = (options.systems ?? options["default-systems"] ?? "kafka,kontiki").split(",");
  return kinds.map((kind, i) => {
    check(["kafka", "kontiki", "floor"].includes(kind), `unknown system "${kind}": choose kafka, kontiki or floor`);
    check(kind !== "floor" || scenarios.join() === "steady", "the floor supports only the scenario steady");
    return { name: kinds.indexOf(kind) === i ? kind : `${kind} #${i + 1}`, kind };
  });
}

export function planOf(options, names) {
  const defaults =
    options.cluster || options.systems?.includes("floor") ? ["steady"] : ["steady", "production", "footprint"];
  const expanded = names.flatMap((name) => (Object.hasOwn(ALIASES, name) ? ALIASES[name] : name));
  const scenarios = names.length === 0 ? defaults : [...new Set(expanded)];
  for (const name of scenarios)
    check(NAMES.includes(name), `unknown scenario "${name}": choose from ${NAMES.join(", ")}`);
  return {
    scenarios,
    systems: (options.cluster ? existingClusters : localSystems)(options, scenarios),
    quick: options.quick === true,
    rounds: positive("rounds", options.rounds ?? (options.quick ? 1 : 5)),
    maxWarmUpMs: 1000 * positive("max-warm-up", options["max-warm-up"] ?? 360),
    replicas: positive("replicas", options.replicas ?? 3),
    only: new RegExp(options.only ?? ""),
  };
}
