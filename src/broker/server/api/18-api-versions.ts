/**
 * ApiVersions, versions 0-5: the APIs and versions that this broker supports. Clients send it first.
 *
 *   v3  the client's software (KIP-511), features (KIP-584); nodes of this cluster send their session token in it
 *   v4  features whose minimum is 0 (KAFKA-17011)
 *   v5  a client that expects another cluster or node at this address must bootstrap again (KIP-1242)
 *
 * Needs no permission. An unsupported version gets a response in version 0 that lists this API's versions; dispatch.ts
 * sends it, since the body cannot be decoded.
 */
import { errorCode } from "../../../protocol/wire/errors.js";
import { ApiVersionsRequest, ApiVersionsResponse } from "../../../protocol/wire/messages/18-api-versions.js";
import { ADVERTISED } from "../../../protocol/wire/supported-apis.js";
import type { Input } from "../../../protocol/wire/message.js";
import { brokerStateOf, finalizedFeatures, supportedFeatures } from "../api-versions-extra-fields.js";
import { handler } from "../api-handler-wrapper.js";
import { admitNode, nodeThatShows } from "../peers/node-authentication.js";
import { short } from "../quotas/quota-accounts.js";
import { QUORUM_APIS } from "../raft-only-api-list.js";

const SOFTWARE = /^[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?$/;

export const apiVersions = handler("ApiVersions", (services, request, context) => {
  context.connection.apiVersionsVersion = context.version;
  if ((request.clusterId === null) !== (request.nodeId === -1))
    return { body: { errorCode: errorCode("INVALID_REQUEST") } };
  if (context.version >= 3) {
    if (!SOFTWARE.test(request.clientSoftwareName) || !SOFTWARE.test(request.clientSoftwareVersion))
      return { body: { errorCode: errorCode("INVALID_REQUEST") } };
    const { clientSoftwareName: softwareName, clientSoftwareVersion: softwareVersion } = request;
    const shown = { clientId: context.clientId, softwareName, softwareVersion };
    const isFirst = context.connection.softwareName === ""; // a node is identified by its first request only
    if (isFirst && nodeThatShows(services.coordination, shown) !== null) admitNode(context.connection);
    context.connection.softwareName = short(softwareName);
    context.connection.softwareVersion = short(softwareVersion);
  }
  const { image, quorum } = services.coordination;
  const { clusterId, featureLevel, position } = image;
  // As in Kafka, a SASL client is checked only after it has authenticated. A starting node may not know its cluster id.
  if (request.clusterId !== null && context.connection.gate?.isOpen !== false) {
    const isOtherCluster = clusterId !== "" && request.clusterId !== clusterId;
    if (isOtherCluster || request.nodeId !== services.nodeId)
      return { body: { errorCode: errorCode("REBOOTSTRAP_REQUIRED") } };
  }
  const supported = quorum === null ? ADVERTISED.filter((api) => !QUORUM_APIS.has(api.key)) : ADVERTISED;
  return {
    body: {
      apiKeys: supported.map((api) => ({ apiKey: api.key, minVersion: api.min, maxVersion: api.max })),
      supportedFeatures: supportedFeatures(context.version),
      ...(request.asksStanding ? { standing: [brokerStateOf(services, context)] } : {}),
      ...(clusterId === ""
        ? {}
        : { finalizedFeaturesEpoch: position, finalizedFeatures: finalizedFeatures(featureLevel) }),
    },
  };
});

/** The response to an unsupported version: body and header in version 0. */
export function unsupportedApiVersions(): Input<typeof ApiVersionsResponse> {
  const own = ADVERTISED.filter((api) => api.key === ApiVersionsRequest.key);
  return {
    errorCode: errorCode("UNSUPPORTED_VERSION"),
    apiKeys: own.map((api) => ({ apiKey: api.key, minVersion: api.min, maxVersion: api.max })),
  };
}
