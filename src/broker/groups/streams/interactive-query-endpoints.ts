/** Maps each application instance to the partitions whose state it hosts, for interactive queries. */
import { crc32c } from "../../../platform/base/crc32c.js";
import type { Topics } from "./configure-topology.js";
import type { Profile, StreamsGroup, Endpoints } from "./group.js";
import { eachTask, taskSet, toTaskIds, type Role, type Tasks } from "./task-sets.js";
import { byText, inputsOf } from "./topology.js";

/** One item for each endpoint, with the tasks of all its threads: clients keep only the last item of an endpoint. */
export function endpointsOf(group: StreamsGroup, topics: Topics): Endpoints {
  const instances = new Map<
    string,
    { readonly userEndpoint: NonNullable<Profile["endpoint"]>; readonly threads: Tasks[] }
  >();
  for (const { profile, current } of group.members.values()) {
    if (profile.endpoint === null) continue;
    const { host, port } = profile.endpoint;
    const instance = instances.get(`${host}:${port}`) ?? { userEndpoint: { host, port }, threads: [] };
    instances.set(`${host}:${port}`, instance);
    instance.threads.push(current.assigned);
  }
  if (instances.size === 0) return { epoch: 0, list: [] };

  const inputs = new Map(group.topology?.subtopologies.map((one) => [one.subtopologyId, inputsOf(one)]));
  const partitionsOf = (threads: readonly Tasks[], role: Role) =>
    toTaskIds(taskSet(threads.flatMap((tasks) => eachTask(tasks[role]))))
      .flatMap(({ subtopologyId, partitions }) =>
        (inputs.get(subtopologyId) ?? []).map((topic) => {
          // An input may have fewer partitions than there are tasks.
          const count = topics.topic(topic)?.partitionCount ?? 0;
          return { topic, partitions: partitions.filter((partition) => partition < count) };
        }),
      )
      .filter(({ partitions }) => partitions.length > 0);
  const list = [...instances]
    .sort(([a], [b]) => byText(a, b))
    .map(([, { userEndpoint, threads }]) => ({
      userEndpoint,
      activePartitions: partitionsOf(threads, "active"),
      standbyPartitions: partitionsOf(threads, "standby"),
    }));
  return { epoch: crc32c(Buffer.from(JSON.stringify(list))) >>> 1 || 1, list };
}
