/** Names of topics, groups and subjects, for completion. */
import type { RegistryOptions } from "../commands/schema-registry-options.js";
import type { ClusterOptions } from "../run-cluster-command.js";
import { withCluster } from "../run-cluster-command.js";

export async function namesInCluster(
  options: ClusterOptions & RegistryOptions,
  kind: "topics" | "groups" | "subjects",
): Promise<readonly string[]> {
  if (kind === "subjects") {
    const { withRegistry } = await import("../connect/open-schema-registry.js");
    return withRegistry(options, async (registry) => (await registry.subjects()).toSorted(), "nothing");
  }
  return withCluster(options, "nothing", async (client) => {
    if (kind === "topics")
      return (await client.metadata(null)).topics.flatMap((one) => (one.isInternal ? [] : (one.name ?? []))).sort();
    const { allGroups } = await import("../../tools/groups/list-and-describe.js");
    return (await allGroups(client)).groups.map(({ group }) => group);
  });
}
