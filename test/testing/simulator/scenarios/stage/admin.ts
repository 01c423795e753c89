/**
 * Scenario steps that create, alter and delete topics (one attempt each, returning the response), and that choose the
 * quorum leader.
 */
import {
  CreateTopicsRequest,
  CreateTopicsResponse,
} from "../../../../../src/protocol/wire/messages/19-create-topics.js";
import {
  DeleteTopicsRequest,
  DeleteTopicsResponse,
} from "../../../../../src/protocol/wire/messages/20-delete-topics.js";
import {
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
} from "../../../../../src/protocol/wire/messages/44-incremental-alter-configs.js";
import { activeController, controllerViews } from "../../../../../src/testing/simulator/find-active-controller.js";
import { unhealthyReason } from "../../../../../src/testing/simulator/cluster-health-checks.js";
import { nodeId } from "../../../../../src/platform/base/branded-id-types.js";
import { type Client, errorOf, type Pending } from "./client.js";

const ADMIN_MS = 10_000;
const OF_A_TOPIC = 2;
const SET = 0;

export function admin(client: Client) {
  const { begin, end, stage } = client;
  const createTopic = (
    name: string,
    on: readonly number[],
    configs: { readonly [name: string]: string } = {},
    to = on[0] ?? 1,
  ): Pending<string> =>
    begin(`creating ${name}`, async () => {
      const topics = [
        {
          name,
          numPartitions: -1,
          replicationFactor: -1,
          assignments: [{ partitionIndex: 0, brokerIds: [...on] }],
          configs: Object.entries(configs).map(([key, value]) => ({ name: key, value })),
        },
      ];
      return errorOf(
        await client.ask(to, CreateTopicsRequest, CreateTopicsResponse, 7, {
          topics,
          timeoutMs: ADMIN_MS,
          validateOnly: false,
        }),
        ({ topics: [made] }) => made?.errorCode,
      );
    });
  return {
    createTopic,

    deleteTopic: (name: string, to: number): Pending<string> =>
      begin(`deleting ${name}`, async () =>
        errorOf(
          await client.ask(to, DeleteTopicsRequest, DeleteTopicsResponse, 5, {
            topicNames: [name],
            timeoutMs: ADMIN_MS,
          }),
          ({ responses: [gone] }) => gone?.errorCode,
        ),
      ),

    /** Transfers quorum leadership to the node, and waits until the cluster is healthy. */
    async leadQuorum(id: number): Promise<void> {
      const { cluster } = stage;
      const leader = () =>
        activeController(
          controllerViews(
            cluster,
            cluster.nodes.map((node) => node.id),
          ),
        )?.id ?? null;
      const now = leader();
      if (now === null || now === id) return;
      const quorum = cluster.node(now).current?.controller?.quorum;
      await end(
        "the quorum is handed over",
        begin("handing over", async () => (await quorum?.transferLeadership(nodeId(id))) ?? false),
      );
      await stage.until(`node ${id} leads the quorum`, () => leader() === id && unhealthyReason(cluster) === null);
    },

    /** Appends `entries` entries to the quorum's log by repeatedly changing an irrelevant setting. */
    async fillQuorumLog(topic: string, entries: number, to: number): Promise<void> {
      const alter = async () => {
        for (let i = 0; i < entries; i++) {
          const resources = [
            {
              resourceType: OF_A_TOPIC,
              resourceName: topic,
              configs: [{ name: "retention.ms", configOperation: SET, value: String(604_800_000 + i) }],
            },
          ];
          const error = errorOf(
            await client.ask(to, IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, 1, {
              resources,
              validateOnly: false,
            }),
            ({ responses: [altered] }) => altered?.errorCode,
          );
          if (error !== "NONE") throw new Error(`a setting cannot be changed: ${error}`);
        }
        return true;
      };
      await end(`${entries} entries are committed`, begin("changing a setting", alter));
    },
  };
}
