/** For a World without rpc: commands need no gRPC. */
import { failedStream } from "./in-memory-stream-pair.js";
import type { Carrier } from "../../world/carrier-rpc.js";

export const NO_RPC: Carrier = {
  serve: () => ({ stop: () => undefined }),
  open: (to) => failedStream(to, "unreachable"),
};
