import { expect, test } from "vitest";
import { MessageChannel } from "node:worker_threads";
import type { Carrier } from "../../../src/platform/world/carrier-rpc.js";
import { RpcHub } from "../../../src/platform/host/rpc/rpc-hub.js";
import { PortCarrier } from "../../../src/platform/host/rpc/port-carrier.js";
import { describeRpc, type RpcWorlds } from "../conformance/rpc.js";
import { hostWorldFactory } from "./world-factory.js";

const HOST = "127.0.0.1";

/** Returns a carrier that reaches the hub through a message port, as another thread would. */
function behindPort(hub: RpcHub): Carrier {
  const { port1, port2 } = new MessageChannel();
  hub.attach(port1);
  return new PortCarrier(port2);
}

async function freePort(): Promise<number> {
  const hub = await RpcHub.start({ listen: { host: HOST, port: 0 } });
  hub.close();
  return hub.port;
}

function worlds(
  server: (hub: RpcHub) => Carrier,
  client: ((hub: RpcHub) => Carrier) | "another node",
): () => Promise<RpcWorlds> {
  return async () => {
    const host = await hostWorldFactory();
    const hub = await RpcHub.start({ listen: { host: HOST, port: 0 } });
    const other = await RpcHub.start({ listen: null });
    const worlds = {
      server: await host.world({ rpc: server(hub) }),
      client: await host.world({ rpc: client === "another node" ? other : client(hub) }),
    };
    return {
      ...worlds,
      address: { host: HOST, port: hub.port },
      nobody: { host: HOST, port: await freePort() },
      run: (work) => work(),
      async end() {
        await host.end();
        hub.close();
        other.close();
      },
    };
  };
}

describeRpc(
  "Node, gRPC between nodes",
  worlds((hub) => hub, "another node"),
);
describeRpc(
  "Node, within one node",
  worlds(
    (hub) => hub,
    (hub) => hub,
  ),
);
describeRpc(
  "Node, opener behind a port",
  worlds((hub) => hub, behindPort),
);
describeRpc("Node, server behind a port, opener at another node", worlds(behindPort, "another node"));
describeRpc("Node, both behind ports", worlds(behindPort, behindPort));

test("an invalid address is unreachable and throws no exception", async () => {
  const host = await hostWorldFactory();
  const hub = await RpcHub.start({ listen: null });
  const stream = (await host.world({ rpc: hub })).rpc.open({ host: "a\nb", port: 9_093 }, "any/method");
  expect(await new Promise((resolve) => stream.onEnd(resolve))).toBe("unreachable");
  await host.end();
  hub.close();
});
