/**
 * Sends a single request to any controller on a dedicated stream, which requires neither a session nor a quorum. A
 * build that does not support the method closes the stream.
 */
import type { RpcAddress, RpcEnd } from "../../../platform/world/rpc.js";
import type { World } from "../../../platform/world/world.js";
import { decodeCall, encodeCall, WireError } from "./envelope.js";

interface Call {
  readonly kind: string;
}

/**
 * @param onEnd called with the reason if the stream ends
 * @returns the response, or null if none arrives in time
 */
export function callOnce<Response extends Call>(
  world: World,
  to: RpcAddress,
  method: string,
  request: Call,
  withinMs: number,
  onEnd: (end: RpcEnd) => void = () => undefined,
): Promise<Response | null> {
  return new Promise((resolve) => {
    const stream = world.rpc.open(to, method);
    const end = (response: Response | null): void => {
      timer.cancel();
      stream.close();
      resolve(response);
    };
    const timer = world.clock.after(withinMs, () => end(null));
    stream.onMessage((bytes) => end(decoded<Response>(bytes)));
    stream.onEnd((how) => {
      onEnd(how);
      end(null);
    });
    stream.send(encodeCall(1, request));
  });
}

/** @param handle must validate the request, which is only known to be an object, and returns null to reject it */
export function serveCalls<Request extends Call>(
  world: World,
  method: string,
  handle: (request: Request) => Call | null | Promise<Call | null>,
): void {
  world.rpc.serve(method, (stream) =>
    stream.onMessage((bytes) => {
      const request = decoded<Request>(bytes);
      const sent = Promise.resolve(request === null ? null : handle(request)).then((response) => {
        if (response !== null) stream.send(encodeCall(1, response));
        stream.close();
      });
      world.own(sent, `answering ${method}`);
    }),
  );
}

function decoded<T extends Call>(bytes: Uint8Array): T | null {
  try {
    return decodeCall<T>(bytes).message;
  } catch (error) {
    if (error instanceof WireError) return null;
    throw error;
  }
}
