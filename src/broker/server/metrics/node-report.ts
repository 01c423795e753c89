/** What a node says about its build and its metrics. Only src/node knows the process around a broker, so it makes the reports. */
import type { NodeId } from "../../../platform/base/ids.js";
import type { Samples } from "../../../platform/world/meter.js";

export interface Metric extends Samples {
  readonly name: string;
}

export interface NodeReport {
  readonly version: string;
  readonly runtime: string;
  readonly system: string;
  readonly cores: number;
  readonly memoryMb: number;
  /** A name comes once for each role that has it. */
  readonly metrics: readonly Metric[];
}

export interface NodeReports {
  own(): Promise<NodeReport>;
  /** Of a controller without a broker. @returns a sentence if there is none */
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
  /** Whether this folder of `log.dirs` was taken over, and Kafka's files are not freed yet. Only a process has it. */
  keepsKafkaFiles?: (folder: string) => Promise<boolean>;
}
