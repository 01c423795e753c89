/**
 * Every metric that Strimzi's dashboards for Kafka, KRaft, kafka_exporter and consumer lag query in a panel, variable
 * or rule, with the labels that they filter or group by. Units are the same as in Kafka.
 */
export interface KnownName {
  readonly name: string;
  readonly type: "counter" | "gauge";
  readonly labels: readonly string[];
  readonly means: string;
  /** Above 0 in a cluster that has been written to and read from. */
  readonly moves?: true;
}

const gauge = (name: string, labels: readonly string[], means: string): KnownName => ({
  name,
  type: "gauge",
  labels,
  means,
});
const moving = (name: string, labels: readonly string[], means: string): KnownName => ({
  name,
  type: "gauge",
  labels,
  means,
  moves: true,
});
const counter = (name: string, labels: readonly string[], means: string): KnownName => ({
  name,
  type: "counter",
  labels,
  means,
});
const rising = (name: string, labels: readonly string[], means: string): KnownName => ({
  name,
  type: "counter",
  labels,
  means,
  moves: true,
});
const PARTITION = ["topic", "partition"];
const PLACE = ["consumergroup", "topic", "partition"];

export const KNOWN: readonly KnownName[] = [
  moving("kafka_server_replicamanager_leadercount", [], "partitions led by this broker"),
  moving("kafka_server_replicamanager_partitioncount", [], "replicas on this broker"),
  gauge("kafka_server_replicamanager_underreplicatedpartitions", [], "led here, with a replica out of sync"),
  gauge("kafka_server_replicamanager_underminisrpartitioncount", [], "led here, with too few in sync for acks=all"),
  moving("kafka_controller_kafkacontroller_activecontrollercount", [], "1 on the active controller"),
  gauge("kafka_controller_kafkacontroller_offlinepartitionscount", [], "partitions without a leader"),
  counter("kafka_controller_controllerstats_uncleanleaderelections_total", [], "leaders elected out of sync"),
  moving("kafka_cluster_partition_replicascount", PARTITION, "replicas"),
  gauge("kafka_cluster_partition_atminisr", PARTITION, "1 with just min.insync.replicas in sync"),
  gauge("kafka_cluster_partition_underminisr", PARTITION, "1 with fewer"),
  gauge("kafka_log_logmanager_offlinelogdirectorycount", [], "log directories that failed"),
  moving("kafka_log_log_size", PARTITION, "bytes of a log"),
  rising("kafka_server_brokertopicmetrics_messagesin_total", ["topic"], "records written"),
  rising("kafka_server_brokertopicmetrics_bytesin_total", ["topic"], "bytes written"),
  rising("kafka_server_brokertopicmetrics_bytesout_total", ["topic"], "bytes read"),
  rising("kafka_server_brokertopicmetrics_totalproducerequests_total", ["topic"], "writes asked for"),
  counter("kafka_server_brokertopicmetrics_failedproducerequests_total", ["topic"], "writes that failed"),
  rising("kafka_server_brokertopicmetrics_totalfetchrequests_total", ["topic"], "reads asked for"),
  counter("kafka_server_brokertopicmetrics_failedfetchrequests_total", ["topic"], "reads that failed"),
  moving("kafka_network_socketserver_networkprocessoravgidle_percent", [], "share of time, 0 to 1, without work"),
  moving("kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent", [], "the same: one thread does both"),
  counter("kafka_server_kafkaserver_linux_disk_read_bytes", [], "bytes from disks"),
  rising("kafka_server_kafkaserver_linux_disk_write_bytes", [], "bytes to disks"),
  moving("kafka_server_socket_server_metrics_connection_count", ["listener"], "open connections"),
  rising("process_cpu_seconds_total", [], "seconds of CPU"),
  moving("process_open_fds", [], "open files"),

  gauge("kafka_server_raftmetrics_append_records_rate", [], "entries a second, written as leader"),
  gauge("kafka_server_raftmetrics_fetch_records_rate", [], "entries a second, taken from the leader"),
  gauge("kafka_server_raftmetrics_commit_latency_avg", [], "milliseconds"),
  moving("kafka_server_raftmetrics_current_leader", [], "id, or -1"),
  gauge("kafka_server_raftmetrics_current_vote", [], "id, or -1"),
  moving("kafka_server_raftmetrics_current_epoch", [], "term"),
  moving("kafka_server_raftmetrics_current_state", ["current_state"], "1 for leader, follower, candidate or observer"),
  moving("kafka_server_raftmetrics_high_watermark", [], "end of what is committed"),
  moving("kafka_server_raftmetrics_log_end_offset", [], "end of the log"),
  rising("kafka_server_raftchannelmetrics_incoming_byte_total", [], "bytes"),
  rising("kafka_server_raftchannelmetrics_outgoing_byte_total", [], "bytes"),
  rising("kafka_server_raftchannelmetrics_request_total", [], "requests sent"),
  rising("kafka_server_raftchannelmetrics_response_total", [], "answers received"),

  moving("kafka_exporter_build_info", [], "1; variables of the dashboard are read from it"),
  moving("kafka_brokers", [], "brokers that are up"),
  moving("kafka_broker_info", ["id", "address"], "1"),
  moving("kafka_topic_partitions", ["topic"], "partitions of a topic"),
  moving("kafka_topic_partition_current_offset", PARTITION, "end"),
  gauge("kafka_topic_partition_oldest_offset", PARTITION, "start"),
  moving("kafka_topic_partition_replicas", PARTITION, "replicas"),
  moving("kafka_topic_partition_in_sync_replica", PARTITION, "replicas in sync"),
  gauge("kafka_topic_partition_under_replicated_partition", PARTITION, "1 with a replica out of sync"),
  moving("kafka_topic_partition_leader", PARTITION, "id"),
  moving("kafka_topic_partition_leader_is_preferred", PARTITION, "1 where the first replica leads"),
  moving("kafka_consumergroup_members", ["consumergroup"], "members"),
  moving("kafka_consumergroup_current_offset", PLACE, "committed offset"),
  moving("kafka_consumergroup_lag", PLACE, "records behind"),
  moving("kafka_consumergroup_current_offset_sum", ["consumergroup", "topic"], "committed offsets"),
  moving("kafka_consumergroup_lag_sum", ["consumergroup", "topic"], "records behind"),
];

/** Metrics that dashboards query but Kontiki does not serve, with the reason. */
export const LEFT_OUT: ReadonlyMap<string, string> = new Map([
  ["jvm_memory_bytes_used", "there is no JVM: nodejs_heap_size_used_bytes"],
  [
    "jvm_gc_collection_seconds_sum",
    "there is no JVM: nodejs_eventloop_lag_seconds and its percentiles tell what a pause costs",
  ],
  ["jvm_gc_collection_seconds_count", "the same"],
  ["jvm_threads_current", "there is no JVM; a node has a fixed number of threads"],
  ["container_memory_working_set_bytes", "told by the kubelet"],
  ["container_memory_usage_bytes", "told by the kubelet"],
  ["container_cpu_usage_seconds_total", "told by the kubelet"],
  ["container_last_seen", "told by the kubelet"],
  ["kubelet_volume_stats_available_bytes", "told by the kubelet; kontiki_disk_free_bytes needs none"],
  ["kubelet_volume_stats_capacity_bytes", "told by the kubelet"],
]);
