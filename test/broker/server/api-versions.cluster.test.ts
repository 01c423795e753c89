/** ApiVersions v5 tells a client that an address no longer belongs to the node that it expects (KIP-1242). */
import { afterAll, beforeAll, expect, test } from "vitest";
import { errorName } from "../../../src/protocol/wire/errors.js";
import { ADMIN, startSaslCluster, type SaslCluster } from "./sasl/sasl-cluster.js";
import { WireClient } from "./wire-client.js";

let cluster: SaslCluster;
let client: WireClient;

beforeAll(async () => {
  cluster = await startSaslCluster({});
  client = await WireClient.open(cluster.saslPort);
  expect(await client.logIn(ADMIN.username, ADMIN.password)).toBe(0);
});
afterAll(async () => {
  client.close();
  await cluster.close();
});

async function errorOf(expected: object, by = client) {
  const response = await by.ask("ApiVersions", 5, { clientSoftwareName: "a", clientSoftwareVersion: "1", ...expected });
  return errorName(Number(response?.["errorCode"]));
}

test("a client that expects another cluster or node must bootstrap again", async () => {
  const { clusterId, brokers } = (await client.ask("Metadata", 12, { topics: [] })) ?? {};
  const nodeId = (brokers as readonly { readonly nodeId: number; readonly port: number }[]).find(
    ({ port }) => port === cluster.saslPort,
  )?.nodeId;
  expect([await errorOf({}), await errorOf({ clusterId, nodeId })]).toEqual(["NONE", "NONE"]);
  expect(await errorOf({ clusterId: "other", nodeId })).toBe("REBOOTSTRAP_REQUIRED");
  expect(await errorOf({ clusterId, nodeId: 99 })).toBe("REBOOTSTRAP_REQUIRED");
});

test.each([{ clusterId: "c" }, { nodeId: 1 }])("a request with only %o is invalid", async (expected) => {
  expect(await errorOf(expected)).toBe("INVALID_REQUEST");
});

test("a SASL client is not checked before it has authenticated", async () => {
  const anonymous = await WireClient.open(cluster.saslPort);
  expect(await errorOf({ clusterId: "other", nodeId: 99 }, anonymous)).toBe("NONE");
  anonymous.close();
});
