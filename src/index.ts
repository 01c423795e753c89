/** `import { startCluster } from "kontiki"`: a cluster inside the caller's process. */
import "./platform/host/process/no-jsdom.js";

export { startCluster, type Cluster, type ClusterOptions } from "./node/in-process-cluster.js";
