/** `kontiki tier`. */
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import type { TierSession } from "../../tools/tier/inspect-bucket.js";
import type { TierRestoreOptions } from "../../tools/tier/restore-tiered-topics.js";
import { confirmation } from "../output/confirm.js";
import { withProgress } from "../output/live-line.js";
import { type Command, replicaCount } from "../command.js";
import { settings } from "./topics.js";

async function inSession<T>(client: KafkaClient, work: (session: TierSession & { end(): void }) => Promise<T>) {
  const { withClusterClient } = await import("../../client/cluster/cluster-client.js");
  return withProgress((line) => withClusterClient(client, (cluster) => work({ ...line, cluster })));
}

export function tierCommands(program: Command): void {
  const tier = program.command("tier").description("Recover tiered topics, and manage their bucket");

  tier
    .command("restore [topics...]")
    .summary("Rebuild or repair tiered topics from the bucket")
    .description(
      "Create tiered topics from the objects under the brokers' remote.log.storage.url, without copying records or changing those objects. An existing topic whose metadata was rolled back adopts the bucket's newer records. The default is all topics.",
    )
    .option("--from <prefix>", "Cluster id, topic prefix or history in the bucket, as listed if several match")
    .option("--as <name>", "Create a single topic under this name")
    .option("--replicas <count>", "Replication factor of created topics (default: as stored)", replicaCount)
    .option("--config <name=value>", "Setting of created topics, instead of the stored one; repeatable", settings)
    .option("--allow-missing", "Restore topics even if objects are missing or corrupt")
    .option("--dry-run", "Only show what can be restored")
    .takesOne("--from")
    .examples("kontiki tier restore --dry-run", "kontiki tier restore orders --config retention.ms=-1")
    .onCluster("write", async (client, topics: readonly string[], options: TierRestoreOptions) => {
      const { restoreTieredTopics } = await import("../../tools/tier/restore-tiered-topics.js");
      return inSession(client, (session) => restoreTieredTopics(session, topics, options));
    });

  tier
    .command("claim")
    .summary("Resume deletion after a restore or a clone")
    .description(
      "Make this cluster the only owner of its objects in the bucket. Objects that a restore has inherited are not deleted before that. Nothing is deleted while a clone, or the cluster from before a recovery, has a claim on them.",
    )
    .option("--discard", "Continue even if the bucket has records that this cluster lacks")
    .option("--dry-run", "Only show the consequences")
    .option("--yes", "Do not ask for confirmation")
    .examples("kontiki tier claim --dry-run")
    .onCluster("write", async (client, given: { discard?: boolean; dryRun?: boolean; yes?: boolean }) => {
      const { claimBucket } = await import("../../tools/tier/claim-bucket.js");
      return inSession(client, (session) => {
        const ask = (text: string) => (session.end(), confirmation(given.yes)(text));
        return claimBucket(session, given.discard === true, given.dryRun === true ? null : ask);
      });
    });

  tier
    .command("free")
    .summary("Resume deletion from a full bucket")
    .description(
      "Let the cluster delete expired records and deleted topics from a bucket that rejects writes. The cluster cannot detect a clone that uses the same objects then, so it waits for this confirmation.",
    )
    .option("--dry-run", "Only show whether deletion waits for a confirmation")
    .option("--yes", "Do not ask for confirmation")
    .examples("kontiki tier free --dry-run")
    .onCluster("write", async (client, given: { dryRun?: boolean; yes?: boolean }) => {
      const { freeBucket } = await import("../../tools/tier/free-bucket.js");
      return inSession(client, ({ cluster }) =>
        freeBucket(cluster, given.dryRun === true ? null : confirmation(given.yes)),
      );
    });
}
