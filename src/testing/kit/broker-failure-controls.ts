/**
 * Implements `TestBroker`, which injects node failures. Redundant calls, such as starting a running broker, succeed.
 */
import { settle } from "./wait-until-stable.js";
import type { TestNode } from "./node.js";
import { clientAddress } from "./node-settings.js";
import type { SimulatedNodes } from "./simulated-nodes.js";
import type { TestBroker } from "./types.js";

interface Calls {
  inTurn(what: string, call: (what: string) => Promise<void>): Promise<void>;
  nodeOf(what: string, id: number): TestNode;
}

export function testBroker(nodes: SimulatedNodes, node: TestNode, { inTurn, nodeOf }: Calls): TestBroker {
  /** Runs an action, and resolves once the cluster has settled. */
  const settled = (what: string, act: (what: string) => void | Promise<void>) =>
    inTurn(what, async () => {
      await act(what);
      await settle(nodes);
    });
  /** Runs an action without waiting. The cluster detects it through timeouts, in real time or during `advance`. */
  const unnoticed = (what: string, act: (what: string) => void) => inTurn(what, (name) => (act(name), nodes.run(0)));
  return {
    id: node.id,
    address: clientAddress(node.config, node.port.port),
    get state() {
      return node.state;
    },
    kill: () => settled("kill", () => node.kill()),
    stop: () =>
      settled("stop", (what) => {
        if (node.state === "frozen") throw new Error(`${what}: broker ${node.id} is frozen: resume or kill it`);
        node.stop();
        return nodes.expect(what, () => node.state === "down");
      }),
    start: () => settled("start", () => node.start()),
    freeze: () =>
      unnoticed("freeze", (what) => {
        if (node.state === "down") throw new Error(`${what}: broker ${node.id} is down`);
        node.freeze(true);
      }),
    resume: () => settled("resume", () => node.freeze(false)),
    cutOffFrom: (...ids) =>
      unnoticed("cutOffFrom", (what) => {
        if (ids.includes(node.id)) throw new RangeError(`${what}: broker ${node.id} cannot be isolated from itself`);
        nodes.cut(node, ids.length === 0 ? nodes.all.filter((one) => one !== node) : ids.map((id) => nodeOf(what, id)));
      }),
    reconnect: () => settled("reconnect", () => nodes.reconnect(node)),
  };
}
