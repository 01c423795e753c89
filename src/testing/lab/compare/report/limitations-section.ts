/** The report section on the limitations of the comparison. */
import { thousands } from "../../../../platform/base/plurals.js";
import type { Results } from "../benchmark-result-types.js";
import type { Summary } from "../summarize-measurements.js";

import { type Markup, markup } from "./markup.js";

export function limits({ measurements }: Results, { arms }: Summary): Markup {
  const maxPartitions = Math.max(0, ...new Set(measurements.map(({ partitions }) => partitions ?? 0)));
  const items = [
    "This comparison does not measure Apache Kafka. Every configuration uses Kontiki\u2019s brokers and controller. They differ in where the controller stores its state, how it is elected, and how it updates brokers.",
    "There is no network between machines. All processes share the cores and the disk of one machine, which is a disadvantage for a design with more processes.",
    ...(maxPartitions > 0 ? [`Beyond ${thousands(maxPartitions)} partitions nothing was measured.`] : []),
    ...(arms.includes("zookeeper")
      ? [
          "Java was not tuned: ZooKeeper ran with a plain heap, and with its defaults where they do not affect the comparison.",
        ]
      : []),
    ...(arms.includes("zookeeper") && !arms.includes("zookeeper-design")
      ? [
          "Differences may be caused by the design or by the runtime (Java or Node): zookeeper-design, the configuration that separates the two, was not measured.",
        ]
      : []),
    ...(arms.includes("zookeeper") ? [] : ["Apache ZooKeeper was not measured."]),
    "All processes were new: logs, snapshots and heaps were small.",
  ];
  return markup`<ul>${items.map((one) => markup`<li>${one}</li>`)}</ul>`;
}
