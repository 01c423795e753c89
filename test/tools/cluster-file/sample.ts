import type { ClusterFile } from "../../../src/tools/cluster-file/cluster-file.js";
import { readClusterFile } from "../../../src/tools/cluster-file/read.js";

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

export function fileOf(text: string | Uint8Array): ClusterFile {
  const { file, problems } = readClusterFile(Buffer.from(text));
  if (problems.length > 0) throw new Error(JSON.stringify(problems));
  return file;
}
