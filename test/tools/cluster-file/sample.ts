import type { ClusterFile } from "../../../src/tools/cluster-file/cluster-file.js";
import { readSources } from "../../../src/tools/cluster-file/parse-all-documents.js";

export const SAMPLE = `# what is not named is left alone
topics:
  orders: {partitions: 12, replicas: 3, config: {retention.ms: 7d}}
  prices:
    partitions: 3
    config:
      cleanup.policy: compact
users:
  shop: {passwordFrom: {file: shop.password}}
acls:
  - {allow: shop, produce: orders}
  - allow: shop
    consume: prices
    group: shop-*
quotas:
  - {user: shop, producer_byte_rate: 10MiB}
settings: {log.retention.hours: 72}
`;

export const readClusterFile = (content: Uint8Array) => readSources([{ name: "cluster.yaml", content }]);

export function fileOf(text: string | Uint8Array): ClusterFile {
  const { file, problems } = readClusterFile(Buffer.from(text));
  if (problems.length > 0) throw new Error(JSON.stringify(problems));
  return file;
}

const resource = (kind: string) => (metadata: string, spec: string) =>
  `apiVersion: kafka.strimzi.io/v1beta2\nkind: ${kind}\nmetadata: {name: ${metadata}}\nspec: ${spec}\n`;
export const kafkaTopic = resource("KafkaTopic");
export const kafkaUser = resource("KafkaUser");

/** The content of a cluster file, without its source locations, for comparisons. */
export const meaningOf = (file: ClusterFile) =>
  JSON.stringify(file, (key, value: unknown) =>
    key === "line" || key === "secret" ? undefined : value instanceof Map ? [...value] : value,
  );
