/**
 * Adapts a real connection for a simulated broker. Connection events run on the broker's simulated thread, so they are
 * queued while the broker is frozen. The connection closes when the broker stops.
 */
import type { SimLifetime } from "../sim-host/sim-lifetime.js";
import { type Connection, type ConnectionEnd, CONNECTION_MARKS } from "../../platform/world/network.js";
import type { RealTimeRunner } from "./real-time-runner.js";

const nothing = () => undefined;

/** Must be called in the event loop iteration in which `real` was accepted. */
export function onThread(real: Connection, life: SimLifetime, runner: RealTimeRunner): Connection {
  let onData: (chunk: Uint8Array) => void = nothing;
  let onFinish: () => void = nothing;
  let onEnd: (end: ConnectionEnd) => void = nothing;
  let onDrain: () => void = nothing;
  let waitingBytes = 0;
  let isPausedByBroker = false;
  let isPaused = false;
  const post = (fn: () => void) => void (life.halted || runner.post(life.thread, () => life.run(fn)));
  const pace = () => {
    const wanted = isPausedByBroker || waitingBytes > CONNECTION_MARKS.highBytes;
    if (wanted === isPaused) return;
    isPaused = wanted;
    if (wanted) real.pause();
    else real.resume();
  };
  const forget = life.keep(() => real.destroy());

  real.onData((lent) => {
    const chunk = Buffer.from(lent);
    waitingBytes += chunk.length;
    pace();
    post(() => {
      waitingBytes -= chunk.length;
      pace();
      onData(chunk);
    });
  });
  real.onFinish(() => post(() => onFinish()));
  real.onDrain(() => post(() => onDrain()));
  real.onEnd((end) => {
    forget();
    post(() => onEnd(end));
  });

  return {
    remote: real.remote,
    local: real.local,
    ...(real.tls === undefined ? {} : { tls: real.tls }),
    onData: (callback) => void (onData = callback),
    onFinish: (callback) => void (onFinish = callback),
    onEnd: (callback) => void (onEnd = callback),
    onDrain: (callback) => void (onDrain = callback),
    write: (parts, release) => (release === undefined ? real.write(parts) : real.write(parts, () => post(release))),
    queuedBytes: () => real.queuedBytes(),
    pause: () => ((isPausedByBroker = true), pace()),
    resume: () => ((isPausedByBroker = false), pace()),
    finish: () => real.finish(),
    destroy: () => real.destroy(),
  };
}
