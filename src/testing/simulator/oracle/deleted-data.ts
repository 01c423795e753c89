import { valueText } from "./history.js";
import type { Rule } from "./rule.js";

export const deletedData: Rule = {
  name: "deleted-data",
  source: "KIP-516",
  says: "A topic that is created with the name of a deleted one is empty.",
  watch({ observed }, violate) {
    return (entry) => {
      if (entry.f !== "poll") return;
      const { partition } = entry.poll;
      for (const { offset, value, write } of observed.polled) {
        if (
          write !== null &&
          write.partition.topic === partition.topic &&
          write.partition.topicId !== partition.topicId
        ) {
          return violate(
            `${partition.text} of id ${partition.topicId}: offset ${offset} holds ${valueText(value)}, written to the topic with id ${write.partition.topicId}`,
          );
        }
      }
    };
  },
};
