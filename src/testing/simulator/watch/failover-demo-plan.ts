/**
 * The default run of `kontiki simulate --watch`: a short demonstration of the two most instructive controller
 * failovers.
 */
import { controllerAmong } from "../find-active-controller.js";
import type { Plan } from "../plan/plan-schema.js";
import type { Run } from "../run-types.js";

const KILL_MS = 2_500;
const PAUSE_MS = 3_000;
/**
 * This timeout makes the request to the isolated controller fail before the network partition ends, so it is not
 * retried.
 */
const REQUEST_MS = 500;

export const LESSON_TITLE = "The active controller's node is killed, and later its successor is cut off.";

export function lessonPlan(coordination: Plan["coordination"], nodes = 3): Plan {
  const isRaft = coordination !== "zookeeper";
  const forMs = isRaft ? 4_500 : 6_000; // longer than a broker's session
  const ofController = { forMs, nodes: [1], with: { controller: true } };
  return {
    version: 1,
    seed: "lesson",
    nodes,
    ...(isRaft ? {} : { coordination }),
    phases: { faultsMs: KILL_MS + 2 * forMs + PAUSE_MS + 500, coreMs: 0, healedMs: 60_000 },
    core: Array.from({ length: nodes }, (_, i) => i + 1),
    settings: {},
    topics: [],
    clients: [],
    faults: [
      { kind: "kill", atMs: KILL_MS, ...ofController },
      { kind: "isolate", atMs: KILL_MS + forMs + PAUSE_MS, ...ofController },
    ],
  };
}

/**
 * Makes the active controller create a topic before the faults, during each fault, and just after it is isolated, when
 * the change cannot commit. A plan's clients choose times and brokers randomly, and would rarely hit that moment.
 */
export function requestTopics({ sim, cluster, plan }: Run): void {
  const [kill, cut] = plan.faults;
  if (kill === undefined || cut === undefined) return;
  const times = [kill.atMs - 1_000, kill.atMs + kill.forMs - 1_000, cut.atMs + 200, cut.atMs + cut.forMs - 2_000];
  for (const [i, atMs] of times.entries())
    sim.at(atMs, () => {
      const id = controllerAmong(cluster)?.id;
      const process = id === undefined ? null : cluster.node(id).current;
      if (process?.broker == null) return;
      const [world, { coordination }] = [process.worlds.broker, process.broker];
      const topics = [
        {
          name: `topic-${i + 1}`,
          partitions: 1,
          replicationFactor: Math.min(2, plan.nodes),
          assignments: [],
          configs: [],
        },
      ];
      const create = () => coordination.admin({ kind: "create-topics", topics, validateOnly: false }, REQUEST_MS);
      world.clock.soon(() => world.own(create(), "creating a topic"));
    });
}
