/**
 * A benchmark wrapper around a broker's RPC streams. It requests all metadata whenever a session begins, to simulate a
 * full push by each new controller.
 */
import { encodeCall } from "../../../controller/coordination/calls/envelope.js";
import { FEED } from "../../../controller/coordination/broker-controller-messages.js";
import type { Rpc, RpcAddress, RpcStream } from "../../../platform/world/rpc.js";

export class FullMetadataPush implements Rpc {
  #feed: RpcStream | null = null;

  constructor(readonly rpc: Rpc) {}

  serve(method: string, onStream: (stream: RpcStream) => void): void {
    this.rpc.serve(method, onStream);
  }

  open(to: RpcAddress, method: string): RpcStream {
    const stream = this.rpc.open(to, method);
    if (method === FEED) this.#feed = stream;
    return stream;
  }

  takeWhole(clusterId: string): void {
    this.#feed?.send(encodeCall(0, { kind: "follow", from: -1n, clusterId }));
  }
}
