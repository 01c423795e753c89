/**
 * ApiVersions, Kafka protocol key 18. Lists the API versions that the broker supports, and is the first request on a
 * connection. The response header always has version 0.
 *
 *   v1  throttle time
 *   v2  throttling after the response
 *   v3  flexible; the client's name, features (KIP-511, KIP-584)
 *   v4  features whose minimum is 0 (KAFKA-17011)
 *   v5  the cluster and node that the client expects (KIP-1242)
 *
 * Kontiki's commands request the broker's status in a tagged field, which other brokers skip. This is the only request
 * that a broker handles before it is ready to serve clients.
 */
import { array, bool, defaults, float64, ignorable, int16, int32, int64, nullable, OWN_TAGS, request, response, since, string, struct, tagged, type Infer } from "../message.js";

export const ApiVersionsRequest = request({ key: 18, versions: [0, 5], flexibleSince: 3 }, {
  clientSoftwareName: ignorable(since(3, string())),
  clientSoftwareVersion: ignorable(since(3, string())),
  clusterId: ignorable(since(5, defaults(null, nullable(string())))),
  nodeId: ignorable(since(5, defaults(-1, int32()))),
  asksStanding: ignorable(since(3, tagged(OWN_TAGS, bool()))),
});

export const ApiVersionsResponse = response({ key: 18, versions: [0, 5], flexibleSince: 3 }, {
  errorCode: int16(),
  apiKeys: array(struct({
    apiKey: int16(),
    minVersion: int16(),
    maxVersion: int16(),
  })),
  throttleTimeMs: ignorable(since(1, int32())),
  supportedFeatures: ignorable(since(3, tagged(0, array(struct({
    name: string(),
    minVersion: int16(),
    maxVersion: int16(),
  }))))),
  finalizedFeaturesEpoch: ignorable(since(3, tagged(1, defaults(-1n, int64())))), // -1: unknown
  finalizedFeatures: ignorable(since(3, tagged(2, array(struct({
    name: string(),
    maxVersionLevel: int16(),
    minVersionLevel: int16(),
  }))))),
  zkMigrationReady: ignorable(since(3, tagged(3, bool()))),
  standing: ignorable(since(3, tagged(OWN_TAGS, array(struct({ // the broker's status: one element, if requested
    nodeId: int32(),
    isServing: bool(), // if false, other requests wait until the broker is ready
    controllerId: int32(), // the active controller known to this broker; -1: none
    troubles: array(string()), // messages that explain why the broker cannot join its cluster
    registry: tagged(0, string()), // the schema registry's state: "on", "off", or empty if this version has none
    hasReplicationReport: tagged(1, bool()), // DescribeReplication is supported and may have something to report
    memory: tagged(2, array(struct({ // shares of the memory budget that are full or nearly full
      share: string(),
      usedBytes: float64(),
      limitBytes: float64(),
      isRejecting: bool(),
      detail: string(),
      advice: string(),
    }))),
    hasSlowDisk: tagged(3, bool()), // a slow disk may keep this broker's replicas out of the ISR
    certificates: tagged(4, array(struct({ // findings about this broker's and the controllers' certificates
      nodeId: int32(),
      listener: string(),
      code: string(),
      isProblem: bool(),
      detail: string(),
    }))),
    hasBucket: tagged(5, bool()), // remote.log.storage.url is set, and CheckBucket is supported
    hasTierReport: tagged(6, bool()), // the cluster uses tiered storage, and DescribeTier is supported
    tierReportVersion: tagged(7, int16()), // the highest version of DescribeTier
    confirmation: tagged(8, string()), // "confirmed" or "unconfirmed" by the controller, or empty if unknown
    hasQueueDefaults: tagged(9, bool()), // ShareFetch supports `isQueue`
  }))))),
});
export type ApiVersionsResponse = Infer<typeof ApiVersionsResponse>;
