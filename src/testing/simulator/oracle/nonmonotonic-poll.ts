import type { Rule } from "./rule.js";

/** Checked for consumers with assigned partitions. */
export const nonmonotonicPoll: Rule = {
  name: "nonmonotonic-poll",
  source: "Jepsen's Kafka workload: int-nonmonotonic-poll; KIP-74",
  says: "A consumer gets records in ascending order of offsets, and none before its position.",
  watch(_, violate) {
    return (entry) => {
      if (entry.f !== "poll") return;
      const { partition, offsets, position, early, reader } = entry.poll;
      if (early >= 0)
        return violate(
          `${partition.text}: ${reader} requested offset ${position} and got a batch that ends with ${early}`,
        );
      for (let i = 1; i < offsets.length; i++) {
        const [a, b] = [offsets[i - 1] ?? 0, offsets[i] ?? 0];
        if (b <= a) return violate(`${partition.text}: ${reader} got offset ${b} after ${a} in one response`);
      }
    };
  },
};
