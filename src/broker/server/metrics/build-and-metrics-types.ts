/** A node's build information and metrics. src/node creates the reports, because only it knows the whole process. */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { Samples } from "../../../platform/world/metrics-interface.js";

export interface Metric extends Samples {
  readonly name: string;
}

export interface NodeReport {
  readonly version: string;
  readonly runtime: string;
  readonly system: string;
  readonly cores: number;
  readonly memoryMb: number;
  /** A metric name appears once for each role that reports it. */
  readonly metrics: readonly Metric[];
}

export interface NodeReports {
  own(): Promise<NodeReport>;
  /** The report of a controller-only node. @returns an error message if it is unavailable */
  ofController(id: NodeId): Promise<NodeReport | string>;
}

export interface CertificateFinding {
  readonly nodeId: number;
  readonly listener: string;
  readonly code: string;
  /** Whether it makes the cluster unhealthy. */
  readonly isProblem: boolean;
  readonly detail: string;
}

export interface Reporting {
  /** Findings about the certificates of this broker and of the controllers. A simulated node has none. */
  certificates?: () => readonly CertificateFinding[];
  /** Null in a simulation, and until the node has started. */
  reports: NodeReports | null;
  /** Whether this log directory still contains Kafka's files from a takeover. Undefined in simulations. */
  keepsKafkaFiles?: (logDir: string) => Promise<boolean>;
}
