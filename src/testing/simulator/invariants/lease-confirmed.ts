import { type Invariant } from "./invariant.js";

export const leaseConfirmed: Invariant = {
  name: "lease-confirmed",
  source: "Ongaro's thesis §6.4",
  says: "A controller confirms a broker's lease only if its registration was not fenced when the broker asked.",
  watch(_, { controllers, metadata, uncommitted }, violate) {
    /** Broker, controller and call → the epoch of its registration, if that was already fenced. */
    const over = new Map<string, bigint>();
    /** Epoch of a broker's registration if it is fenced; otherwise null. */
    const fenced = (id: number): bigint | null => {
      const broker = metadata.image.broker(id as never); // a node id
      return broker?.fenced === true ? broker.epoch : null;
    };
    controllers.onConfirm.on(({ broker, controller, call, stands }) => {
      const key = `${broker} ${controller} ${call}`;
      const before = over.get(key);
      over.delete(key);
      if (stands === null) {
        const epoch = fenced(broker);
        if (epoch !== null) over.set(key, epoch);
      } else if (stands && before !== undefined && fenced(broker) === before && !uncommitted.mayBeBehind) {
        violate(
          `controller ${controller} confirms the lease of broker ${broker}, but its registration with epoch ${before} was fenced before it asked`,
        );
      }
    });
  },
};
