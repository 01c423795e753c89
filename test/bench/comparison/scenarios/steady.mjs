/** The headline scenarios: the same four cases with default clients, on loopback and as production runs them. */
import { fixedRate, fullSpeed } from "../load.mjs";
import { warmRounds } from "../passes.mjs";
import { withSaslSsl } from "./tls.mjs";

const JAVA_DEFAULTS = { "batch-bytes": 16384, "linger-ms": 5 };
const WARM_UP = { minMs: 150_000 };

/** @param client additional options of the load clients */
function casesOf(context, client, prefix = "") {
  const durationMs = context.pick(8000, 3000);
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
    options: { ...JAVA_DEFAULTS, "warmup-ms": 2000, ...options, ...client },
  }));
}

export async function steady(context, client) {
  return warmRounds(context, await context.startCluster(), casesOf(context, client), { ...WARM_UP, passes: 2 });
}

export const steadyZstd = (context) => steady(context, { compression: "zstd" });

/** A round runs each case once per codec, and so takes as long as the two passes of `steady`. */
export async function production(context) {
  const cluster = await context.startCluster({ configure: withSaslSsl, roundTripMs: 2 });
  const casesWith = (compression) => casesOf(context, { compression, payload: "json" }, `${compression}, `);
  return warmRounds(context, cluster, ["zstd", "lz4"].flatMap(casesWith), WARM_UP);
}
