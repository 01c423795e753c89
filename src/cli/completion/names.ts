/** Names of topics and groups, for completion. */
import type { ClusterOptions } from "../run-command.js";
import { withCluster } from "../run-command.js";

export function namesInCluster(options: ClusterOptions, kind: "topics" | "groups"): Promise<readonly string[]> {
  return withCluster(options, "nothing", async (client) => {
    if (kind === "topics")
      return (await client.metadata(null)).topics.flatMap((one) => (one.isInternal ? [] : (one.name ?? []))).sort();
    const { allGroups } = await import("../../tools/groups/show.js");
    return (await allGroups(client)).groups.map(({ group }) => group);
  });
}
