/**
 * Delays single messages by seconds, and with them all behind them on the same connection, as repeated packet loss does. A client that gives up and retries on another
 * connection is received twice, the retry first.
 */
import type { Sent } from "../../sim-host/socket.js";
import { drawn, type FaultInjector, logUniform, someNodes } from "./fault-injector.js";

/** APIs of transactions; leaders also send AddPartitionsToTxn to coordinators. */
const TRANSACTIONS: ReadonlySet<number> = new Set([22, 24, 25, 26, 27, 28]);
const API_KEY_AT = 4; // after the frame's size

export const lateMessages: FaultInjector = {
  effects: ["bytes-held"],
  draw: drawn(2_000, 20_000, someNodes, (seeded) => ({
    share: seeded.pick([0.02, 0.1, 0.4]),
    lateMs: logUniform(seeded, 500, 8_000),
    transactions: seeded.chance(0.5),
    answers: seeded.chance(0.5),
    clients: seeded.chance(0.7),
  })),
  inject: (stage) => {
    const { sim, seeded, fault } = stage;
    const here = new Set(stage.here);
    const [share, lateMs] = [stage.number("share", 0.1), stage.number("lateMs", 1_000)];
    const answers = stage.flag("answers");
    const api = stage.number("api", -1);
    const isMeant = (key: number) => (api < 0 ? !stage.flag("transactions") || TRANSACTIONS.has(key) : key === api);
    const nodes = new Set(stage.cluster.nodes.map(({ machine }) => machine.name));
    const isSpared = (dialler: string) => fault.with["clients"] === false && !nodes.has(dialler);
    const endMs = sim.nowMs + fault.forMs;
    /** Streams whose next response may be delayed. */
    const asked = new Set<number>();
    const late = ({ kind, stream, from, to, dialler, bytes }: Sent) => {
      if (kind !== "bytes" || bytes === null || !(here.has(from) || here.has(to)) || isSpared(dialler)) return 0;
      const isRequest = from === dialler;
      if (isRequest) {
        if (bytes.length < API_KEY_AT + 2 || !isMeant(((bytes[API_KEY_AT] ?? 0) << 8) | (bytes[API_KEY_AT + 1] ?? 0)))
          return 0;
        if (answers) asked.add(stream);
      } else if (!asked.delete(stream)) return 0;
      if (isRequest === answers || !seeded.chance(share)) return 0;
      return Math.max(0, Math.min(lateMs, endMs - sim.nowMs)); // not beyond the end of the fault
    };
    stage.onEnd(stage.activeFaults.messages(late));
  },
};
