/** Maps the names of Kafka's scripts and kcat to the equivalent Kontiki commands. */

const SETTINGS = '"kontiki topics alter", "kontiki brokers config", "kontiki users" or "kontiki quotas"';

const INSTEAD: ReadonlyMap<string, string> = new Map([
  ["topics", '"kontiki topics"'],
  ["console-producer", '"kontiki produce"'],
  ["console-consumer", '"kontiki consume"'],
  ["consumer-groups", '"kontiki groups"'],
  ["share-groups", '"kontiki groups"'],
  ["streams-groups", '"kontiki groups"'],
  ["groups", '"kontiki groups"'],
  ["configs", SETTINGS],
  ["config", SETTINGS],
  ["acls", '"kontiki acls"'],
  ["get-offsets", '"kontiki topics describe"'],
  ["delete-records", '"kontiki topics empty"'],
  ["reassign-partitions", '"kontiki topics move", "kontiki brokers drain" or "kontiki brokers balance"'],
  ["log-dirs", '"kontiki disks" or "kontiki topics list --size"'],
  ["metadata-quorum", '"kontiki voters"'],
  ["cluster", '"kontiki status" or "kontiki brokers"'],
  ["broker-api-versions", '"kontiki check"'],
  ["transactions", '"kontiki transactions"'],
  ["producer-perf-test", '"kontiki perf produce"'],
  ["consumer-perf-test", '"kontiki perf consume"'],
  ["e2e-latency", '"kontiki perf end-to-end"'],
  ["mirror-maker", '"kontiki copy"'],
  ["server-start", '"kontiki node", or "kontiki dev" for a local cluster'],
  ["server-stop", '"kontiki stop"'],
  ["kcat", '"kontiki consume" or "kontiki produce"'],
]);

/** @param word such as `kafka-configs.sh` or `delete-records`. @returns advice, or null for a name that is not known */
export function commandInsteadOf(word: string): string | null {
  const ours = INSTEAD.get(word.replace(/^(kafka|connect)-|\.(sh|bat)$/g, ""));
  return ours === undefined ? null : `use ${ours}`;
}
