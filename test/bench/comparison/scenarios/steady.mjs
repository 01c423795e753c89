/** The headline scenarios: the same cases with default clients, on loopback and as production runs them. */
import { fixedRate, fullSpeed } from "../load.mjs";
import { warmRounds } from "../passes.mjs";
import { withSaslSsl } from "./tls.mjs";

export const JAVA_DEFAULTS = { "batch-bytes": 16384, "linger-ms": 5 };
/** Every turn waits for its topic's removal. Kafka also polls at this interval, so other scenarios keep a longer one. */
export const CLUSTER = { deleteDelayMs: 250 };
export const WARM_UP = { minMs: 100_000 };

/** @param client additional options of the load clients */
function casesOf(context, client, prefix = "") {
  const durationMs = context.pick(4000, 3000);
  const unlimited = { bytes: 600e6, "max-ms": durationMs };
  return [
    ["500 records/s", 12, fixedRate, { "measure-ms": durationMs, rate: 500, "linger-ms": 0 }],
    ["10,000 records/s", 12, fixedRate, { "measure-ms": durationMs, rate: 10_000 }],
    ["full speed, 12 partitions", 12, fullSpeed, unlimited],
    ["full speed, 100 partitions", 100, fullSpeed, unlimited],
  ].map(([name, partitions, load, options]) => ({
    name: prefix + name,
    partitions,
    load,
    options: { ...JAVA_DEFAULTS, "warmup-ms": 1000, ...options, ...client },
  }));
}

export async function steady(context, client) {
  const cases = casesOf(context, client);
  const { kind } = context.system;
  // Kontiki and the floor always sync. Existing clusters skip this case, because their kind is unknown.
  const settings = kind === "kafka" ? ["flush.messages=1"] : [];
  if (kind !== undefined) cases.splice(1, 0, { ...cases[0], name: "500 records/s, both sync to disk", settings });
  return warmRounds(context, await context.startCluster(CLUSTER), cases, WARM_UP);
}

export const steadyZstd = (context) => steady(context, { compression: "zstd" });

/** A round runs each case once per codec. */
export async function production(context) {
  const cluster = await context.startCluster({ ...CLUSTER, configure: withSaslSsl, roundTripMs: 2 });
  const casesWith = (compression) => casesOf(context, { compression, payload: "json" }, `${compression}, `);
  return warmRounds(context, cluster, ["zstd", "lz4"].flatMap(casesWith), WARM_UP);
}
