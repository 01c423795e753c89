/** Voters are removed and added with Kafka's standard requests, in a cluster of complete nodes. */
import { afterAll, beforeAll, expect, test } from "vitest";
import type { Uuid } from "../../../src/platform/base/branded-id-types.js";
import { errorName } from "../../../src/protocol/wire/errors.js";
import {
  DescribeQuorumRequest,
  DescribeQuorumResponse,
} from "../../../src/protocol/wire/messages/55-describe-quorum.js";
import { AddRaftVoterRequest, AddRaftVoterResponse } from "../../../src/protocol/wire/messages/80-add-raft-voter.js";
import {
  RemoveRaftVoterRequest,
  RemoveRaftVoterResponse,
} from "../../../src/protocol/wire/messages/81-remove-raft-voter.js";
import { addVoter, removeVoter } from "../../../src/tools/voters/change-voters.js";
import type { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { LiveCluster } from "../../node/live-cluster.js";

let cluster: LiveCluster;
beforeAll(async () => void (cluster = await LiveCluster.start(3)));
afterAll(() => cluster.end());

interface Voter {
  readonly id: number;
  readonly directoryId: Uuid;
  readonly listeners: readonly { readonly name: string; readonly host: string; readonly port: number }[];
}

async function look(
  client: KafkaClient,
): Promise<{ readonly leader: number; readonly voters: readonly Voter[]; readonly observers: readonly Voter[] }> {
  const answer = await client.ask(DescribeQuorumRequest, DescribeQuorumResponse, {
    topics: [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }],
  });
  const found = answer.topics[0]?.partitions[0];
  if (found === undefined) throw new Error(answer.errorMessage ?? "no answer");
  const voter = ({
    replicaId,
    replicaDirectoryId,
  }: {
    readonly replicaId: number;
    readonly replicaDirectoryId: Uuid;
  }): Voter => ({
    id: replicaId,
    directoryId: replicaDirectoryId,
    listeners: answer.nodes.find((one) => one.nodeId === replicaId)?.listeners ?? [],
  });
  return { leader: found.leaderId, voters: found.currentVoters.map(voter), observers: found.observers.map(voter) };
}

const remove = async (client: KafkaClient, { id, directoryId }: Voter, clusterId: string | null = null) =>
  errorName(
    (
      await client.ask(RemoveRaftVoterRequest, RemoveRaftVoterResponse, {
        clusterId,
        voterId: id,
        voterDirectoryId: directoryId,
      })
    ).errorCode,
  );
const add = async (client: KafkaClient, { id, directoryId, listeners }: Voter) =>
  errorName(
    (
      await client.ask(AddRaftVoterRequest, AddRaftVoterResponse, {
        clusterId: null,
        timeoutMs: 10_000,
        voterId: id,
        voterDirectoryId: directoryId,
        listeners: [...listeners],
      })
    ).errorCode,
  );
const ids = (voters: readonly Voter[]) => voters.map((one) => one.id).sort();

test("the quorum leader can be removed, stays removed across a full restart, and can be added again", async () => {
  const gone = await cluster.withClient(1, async (client) => {
    const before = await look(client);
    const leader = before.voters.find((one) => one.id === before.leader);
    if (leader === undefined) throw new Error("a voter leads");
    expect(await remove(client, leader, "another-cluster-at-all")).toBe("INCONSISTENT_CLUSTER_ID");
    expect(await add(client, leader)).toBe("DUPLICATE_VOTER");
    expect(await remove(client, leader)).toBe("NONE");
    const after = await look(client);
    expect([after.voters.length, ids(after.observers)]).toEqual([2, [leader.id]]);
    expect(after.leader).not.toBe(leader.id);
    expect(await remove(client, leader)).toBe("VOTER_NOT_FOUND");
    return leader;
  });
  await cluster.stop();
  await cluster.start();
  await cluster.withClient(1, async (client) => {
    await cluster.sim.sleep(1_500);
    expect(ids((await look(client)).observers)).toEqual([gone.id]);
    const [here] = (await look(client)).observers;
    if (here === undefined) throw new Error("it was there");
    expect(await add(client, { ...here, listeners: [] })).toBe("INVALID_REQUEST");
    await expect(removeVoter(client, gone.id)).rejects.toThrow(`node ${gone.id} is not a voter`);
    expect((await addVoter(client, gone.id)).text).toBe(`node ${gone.id} is now a voter: 3 voters`);
    expect((await removeVoter(client, gone.id)).text).toBe(
      `node ${gone.id} is no longer a voter: 2 voters; if either voter fails, metadata cannot change: add a third voter`,
    );
    expect(await add(client, here)).toBe("NONE");
    expect((await addVoter(client, gone.id)).text).toBe(`node ${gone.id} is already a voter: 3 voters`);
    await expect(addVoter(client, 9)).rejects.toThrow("node 9 is not replicating the metadata log");
    expect(ids((await look(client)).voters)).toEqual([1, 2, 3]);
  });
});
