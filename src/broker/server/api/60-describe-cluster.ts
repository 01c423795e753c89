/**
 * DescribeCluster, versions 0-2 (KIP-700).
 *
 *   v1  the endpoint type (KIP-919), which must be "broker"
 *   v2  can include fenced brokers (KIP-1073)
 *
 * Needs no permission. Without DESCRIBE on the cluster the list of authorized operations is empty.
 */
import { errorCode } from "../../../protocol/wire/errors.js";
import { authorizedOnCluster } from "../shared-authorization-checks.js";
import { brokersOn, controllerOf } from "../metadata-response-fields.js";
import { handler } from "../api-handler-wrapper.js";

const BROKERS = 1;
const CONTROLLERS = 2;

export const describeCluster = handler("DescribeCluster", (services, request, context) => {
  if (request.endpointType !== BROKERS) {
    const mismatched = request.endpointType === CONTROLLERS;
    return {
      body: {
        errorCode: errorCode(mismatched ? "MISMATCHED_ENDPOINT_TYPE" : "UNSUPPORTED_ENDPOINT_TYPE"),
        errorMessage: mismatched
          ? "The request was sent to an endpoint of type BROKER, but we wanted an endpoint of type CONTROLLER"
          : `Unsupported endpoint type ${request.endpointType}`,
        endpointType: BROKERS,
      },
    };
  }
  const image = services.coordination.image;
  const brokers = brokersOn(image, context.connection, { fenced: request.includeFencedBrokers });
  const alive = brokers.filter((broker) => !broker.fenced);
  return {
    body: {
      endpointType: BROKERS,
      clusterId: image.clusterId,
      controllerId: controllerOf(services, alive),
      brokers: brokers.map((broker) => ({
        brokerId: broker.id,
        host: broker.host,
        port: broker.port,
        rack: broker.rack,
        isFenced: broker.fenced,
      })),
      clusterAuthorizedOperations: request.includeClusterAuthorizedOperations
        ? authorizedOnCluster(context)
        : undefined,
    },
  };
});
