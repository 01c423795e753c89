import { expect, onTestFinished, test, vi } from "vitest";
import { startCluster } from "../../../src/node/in-process-cluster.js";
import { socketCalls } from "../../../src/platform/host/network/socket-syscalls.js";
import { createTopic } from "../../../src/tools/cluster/topics.js";
import { withClient } from "./client.js";

const [SO_RCVBUF, TCP_NOTSENT_LOWAT] = [8, 25];

test.skipIf(process.platform !== "linux")(
  "on a shared listener, the socket buffer settings apply to clients, and are lifted for followers",
  async () => {
    const calls = socketCalls();
    if (calls === null) throw new Error("koffi is missing");
    const setsockopt = vi.spyOn(calls, "setsockopt");
    onTestFinished(() => setsockopt.mockRestore());
    const valuesOf = (option: number) =>
      new Set(setsockopt.mock.calls.filter(([, , name]) => name === option).map(([, , , value]) => value[0]));
    const cluster = await startCluster({ nodes: 3, settings: { "socket.receive.buffer.bytes": 70_000 } });
    onTestFinished(() => cluster.close());
    await withClient(cluster, (client) => createTopic(client, "t", { partitions: 1, replicas: 3, configs: [] }));
    await vi.waitFor(() => expect(valuesOf(TCP_NOTSENT_LOWAT)).toEqual(new Set([204_800, 0])), 20_000);
    expect(valuesOf(SO_RCVBUF)).toEqual(new Set([70_000]));
  },
);
