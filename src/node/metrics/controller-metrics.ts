/**
 * Controller metrics, both Kontiki's and Kafka-compatible. For the latter, only the active controller reports values
 * and the others report 0, so both the sum and the maximum across nodes are correct.
 */
import type { ActiveStats } from "../../controller/quorum/operator-events-and-stats.js";
import type { ClusterImage } from "../../controller/metadata/image-implementation.js";
import type { Meter } from "../../platform/world/metrics-interface.js";

interface Counts {
  readonly offline: number;
  readonly notPreferred: number;
}

export function meterController(
  meter: Meter,
  stats: Readonly<Pick<ActiveStats, "active" | "uncleanElections">>,
  newest: () => ClusterImage,
): void {
  meter.observe("kontiki_controller_active", "1 while this node is the active controller.", () =>
    stats.active ? 1 : 0,
  );
  meter.observe("kontiki_controller_topics", "Topics in the cluster.", () => newest().topicCount);
  meter.observe("kontiki_controller_partitions", "Partitions in the cluster.", () => newest().partitionCount);
  meter.observe(
    "kontiki_controller_unclean_elections_total",
    "Unclean leader elections in the cluster: the leader was neither in sync nor an eligible leader replica.",
    () => newest().uncleanElections,
  );

  let counted: { readonly image: ClusterImage; readonly counts: Counts } | null = null;
  const counts = (image: ClusterImage): Counts => {
    if (counted?.image !== image) counted = { image, counts: countPartitions(image) };
    return counted.counts;
  };
  const gauge = (name: string, help: string, read: (image: ClusterImage) => number) =>
    meter.observe(`kafka_controller_kafkacontroller_${name}`, help, () => (stats.active ? read(newest()) : 0));
  const brokers = (image: ClusterImage, fenced: boolean) =>
    image.brokers().filter((one) => one.fenced === fenced && one.unregistered !== true).length;
  gauge("activecontrollercount", "1 while this node is the active controller.", () => 1);
  gauge("activebrokercount", "Brokers that are up.", (image) => brokers(image, false));
  gauge("fencedbrokercount", "Brokers that are registered but fenced.", (image) => brokers(image, true));
  gauge("globaltopiccount", "Topics in the cluster.", (image) => image.topicCount);
  gauge("globalpartitioncount", "Partitions in the cluster.", (image) => image.partitionCount);
  gauge(
    "offlinepartitionscount",
    "Partitions without a leader: they can be neither read nor written.",
    (image) => counts(image).offline,
  );
  gauge(
    "preferredreplicaimbalancecount",
    "Partitions that are not led by their preferred replica.",
    (image) => counts(image).notPreferred,
  );
  meter.observe(
    "kafka_controller_controllerstats_uncleanleaderelections_total",
    "Unclean leader elections by this controller: acknowledged records may have been lost.",
    () => stats.uncleanElections,
  );
}

/** Scans the metadata columns without allocating an object per partition. */
function countPartitions(image: ClusterImage): Counts {
  const counts = { offline: 0, notPreferred: 0 };
  for (const { columns } of image.topics()) {
    columns.scan(
      null,
      ({ leader, preferred }) => {
        if (leader < 0) counts.offline++;
        if (leader !== preferred) counts.notPreferred++;
        return false;
      },
      Infinity,
    );
  }
  return counts;
}
