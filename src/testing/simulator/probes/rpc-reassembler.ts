/** Reassembles calls that brokers and controllers send in parts, so that probes see whole calls. */
import { decodeCall, kindOf } from "../../../controller/coordination/calls/envelope.js";
import type { PartMessage } from "../../../controller/coordination/calls/paced-stream.js";
import { concatBytes } from "../../../platform/base/bytes.js";

export class RpcReassembler {
  readonly #begun = new Map<string, readonly Uint8Array[]>();

  /**
   * @param route sender, receiver and method
   * @returns null unless this is a whole call or completes one
   */
  take(route: string, encoded: Uint8Array): Uint8Array | null {
    const kind = kindOf(encoded);
    if (kind !== "part") return kind === "part-ack" ? null : encoded;
    const { position, bytes, last } = decodeCall<Extract<PartMessage, { kind: "part" }>>(encoded).message;
    const before = position === 0 ? [] : (this.#begun.get(route) ?? []);
    // The part belongs to a stream that was replaced.
    if (before.reduce((sum, part) => sum + part.length, 0) !== position) return null;
    this.#begun.set(route, last ? [] : [...before, bytes]);
    return last ? concatBytes([...before, bytes]) : null;
  }
}
