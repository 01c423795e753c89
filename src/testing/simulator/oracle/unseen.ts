import type { FinalLog } from "./history.js";
import type { Rule } from "./rule.js";

export const unseen: Rule = {
  name: "unseen",
  source: "Jepsen's Kafka workload: unseen",
  says: "After recovery, once producers have stopped, every consumer reaches the end of its partitions, and the lag of every share group falls to zero.",
  watch(_, violate) {
    const logs = new Map<number, FinalLog>();
    return (entry) => {
      if (entry.f === "final-log") logs.set(entry.log.partition.number, entry.log);
      else if (entry.f === "final-position") {
        const { reader, partition, position } = entry.at;
        const log = logs.get(partition.number);
        if (log !== undefined && position < log.end)
          violate(`${partition.text}: ${reader} is at ${position}, but the log ends at ${log.end}`);
      }
    };
  },
};
