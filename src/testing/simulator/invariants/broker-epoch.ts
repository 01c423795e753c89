import { type Invariant } from "./invariant.js";

/** A broker's epoch is the position of its registration in the metadata, or assigned by ZooKeeper. */
export const brokerEpoch: Invariant = {
  name: "broker-epoch",
  source: "KIP-631; KIP-841",
  says: "Each registration of a broker has a higher epoch than the previous one, which is fenced by then. A broker is unfenced only once it has applied the metadata up to its own registration.",
  watch(_, { metadata, controllers }, violate) {
    const epochs = new Map<number, number>();
    const places = new Map<number, number>();
    /** Broker → position of its registration. */
    const positions = new Map<number, number>();
    const applied = new Map<number, number>();
    const assigned: { readonly to: number; readonly epoch: number }[] = [];
    metadata.onRecord.on(({ record, position, image }) => {
      if (record.kind === "broker-registered") {
        const before = epochs.get(record.id) ?? -1;
        const epoch = Number(record.epoch ?? position);
        if (epoch <= before)
          violate(`broker ${record.id} is registered in epoch ${epoch}, after its registration in ${before}`);
        const old = image.broker(record.id);
        if (old !== null && !old.fenced)
          violate(
            `broker ${record.id} is registered at ${position} while its registration at ${old.epoch} is not fenced`,
          );
        epochs.set(record.id, epoch);
        places.set(epoch, record.id);
        positions.set(record.id, position);
      }
      if (record.kind === "broker-changed" && Number(record.epoch) !== epochs.get(record.id))
        violate(
          `a change of broker ${record.id} at ${position} has epoch ${record.epoch}, but its registration has ${epochs.get(record.id) ?? -1}`,
        );
      if (
        record.kind === "broker-changed" &&
        !record.fenced &&
        image.broker(record.id)?.fenced === true &&
        (applied.get(record.id) ?? -1) < (positions.get(record.id) ?? -1)
      ) {
        violate(
          `broker ${record.id} is unfenced at ${position}, but has applied the metadata only up to ${applied.get(record.id) ?? -1}; its registration is at ${positions.get(record.id) ?? -1}`,
        );
      }
    });
    controllers.onHeartbeat.on((beat) => applied.set(beat.from, Number(beat.applied)));
    controllers.onRegistered.on(({ to, epoch }) => assigned.push({ to, epoch: Number(epoch) }));
    const settle = () => {
      for (let i = assigned.length - 1; i >= 0; i--) {
        const one = assigned[i];
        if (one === undefined || one.epoch > Number(metadata.image.position)) continue; // the controller applies it before others do
        assigned.splice(i, 1);
        if (places.get(one.epoch) !== one.to)
          violate(`broker ${one.to} was assigned epoch ${one.epoch}, but has no such registration`);
      }
    };
    return { scan: settle };
  },
};
