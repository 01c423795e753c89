/**
 * Maintains the active controller's streams to live brokers. A closed stream is reopened for as long as the broker's
 * znode exists, since only the znode determines liveness.
 */
import { backoffMs } from "../../../platform/base/backoff.js";
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import { encodeCall } from "../../coordination/calls/envelope.js";
import type { BrokerSessionServer } from "../../coordination/broker-session-server.js";
import { LEAD, type Push } from "../../coordination/broker-controller-messages.js";
import type { Timer } from "../../../platform/world/clock.js";
import type { RpcAddress, RpcStream } from "../../../platform/world/rpc.js";
import type { World } from "../../../platform/world/world.js";

const REDIAL = { firstMs: 20, maxMs: 1_000 };

interface Line {
  readonly epoch: bigint;
  readonly address: RpcAddress;
  stream: RpcStream | null;
  redial: Timer | null;
  attempt: number;
}

export class BrokerDialer {
  readonly #lines = new Map<NodeId, Line>();

  /** @param lead the first message on each stream */
  constructor(
    readonly world: World,
    readonly sessions: Pick<BrokerSessionServer, "accept">,
    readonly lead: Extract<Push, { kind: "lead" }>,
  ) {}

  get brokers(): readonly NodeId[] {
    return [...this.#lines.keys()];
  }

  /** Connects to a broker whose znode exists. `epoch` is the zxid that created the znode. */
  open(id: NodeId, epoch: bigint, address: RpcAddress): void {
    if (this.#lines.get(id)?.epoch === epoch) return;
    this.close(id);
    const line: Line = { epoch, address, stream: null, redial: null, attempt: 0 };
    this.#lines.set(id, line);
    this.#dial(id, line);
  }

  /** Disconnects from a broker whose znode was deleted. */
  close(id: NodeId): void {
    const line = this.#lines.get(id);
    this.#lines.delete(id);
    line?.redial?.cancel();
    line?.stream?.close();
  }

  end(): void {
    for (const id of this.brokers) this.close(id);
  }

  #dial(id: NodeId, line: Line): void {
    const stream = this.world.rpc.open(line.address, LEAD);
    line.stream = stream;
    this.sessions.accept(stream, {
      id,
      epoch: line.epoch,
      onRegistered: () => (line.attempt = 0), // reset the backoff, so that the next reconnect is fast
      onEnd: () => {
        if (this.#lines.get(id) !== line) return;
        const delayMs = backoffMs(line.attempt++, REDIAL, this.world.random.fraction());
        line.redial = this.world.clock.after(delayMs, () => this.#dial(id, line));
      },
    });
    stream.send(encodeCall(0, this.lead));
  }
}
