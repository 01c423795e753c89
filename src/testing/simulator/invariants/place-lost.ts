import type { Uuid } from "../../../platform/base/ids.js";
import { partitionsOf } from "../controllers.js";
import { type Invariant } from "./invariant.js";

/** It may lack committed records. */
export const placeLost: Invariant = {
  name: "place-lost",
  source: "KIP-966",
  says: "A broker that registers with a new disk is removed from every ISR and ELR. One that reports lost records is removed from those of the affected partitions.",
  watch(_, { controllers, metadata }, violate) {
    /** Incarnation → partitions that were in all of its reports of lost records. It registers again when it discovers more losses. */
    const lost = new Map<Uuid, ReadonlySet<string>>();
    controllers.onRegister.on(({ ask }) => {
      const reported = ask.lost.map(({ topicId, partition }) => `${topicId}/${partition}`);
      const before = lost.get(ask.incarnation);
      lost.set(ask.incarnation, new Set(before === undefined ? reported : reported.filter((one) => before.has(one))));
    });
    metadata.onRecord.on(({ record, position, image }) => {
      if (record.kind !== "broker-registered") return;
      const { id } = record;
      const old = image.broker(id);
      const renewed = old !== null && !old.directories.some((one) => record.directories.includes(one));
      const reported = lost.get(record.incarnation);
      if (!renewed && (reported?.size ?? 0) === 0) return;
      for (const [{ topicId, index, isr, elr }, topic] of partitionsOf(image)) {
        const stays = isr.includes(id) || elr.includes(id);
        if (stays && (renewed || reported?.has(`${topicId}/${index}`) === true))
          return violate(
            `broker ${id} registers at ${position} ${renewed ? "with a new disk" : "with lost records"}, but stays in the ${isr.includes(id) ? "ISR" : "ELR"} of ${topic}-${index}`,
          );
      }
    });
  },
};
