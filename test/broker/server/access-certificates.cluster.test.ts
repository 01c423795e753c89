/**
 * ACLs for clients that present a certificate. The principal name is the certificate's subject, including commas,
 * spaces and special characters.
 */
import { expect, test } from "vitest";
import { startCluster } from "../../../src/node/in-process-cluster.js";
import { freePorts } from "../../../src/platform/host/network/free-ports.js";
import { Authority } from "../../protocol/security/certificates.js";
import { WireClient } from "./wire-client.js";

const SUBJECT = [
  ["CN", "Al B-1"],
  ["OU", "a=b"],
  ["O", "Example, Inc"],
] as const;
const NAME = "CN=Al B-1,OU=a\\=b,O=Example\\, Inc"; // in Kafka's format
const FORMER_NAME = "CN=Al B-1,OU=a=b,O=Example\\, Inc"; // in the format of earlier builds

test("ACLs apply to a certificate's subject, and another subject is denied", async () => {
  const authority = Authority.create();
  const server = authority.issue();
  const [open = 0, secure = 0, controller = 0] = await freePorts(3);
  const cluster = await startCluster({
    settings: {
      listeners: `PLAINTEXT://127.0.0.1:${open},CLIENTS://127.0.0.1:${secure},CONTROLLER://127.0.0.1:${controller}`,
      "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CLIENTS:SSL,CONTROLLER:PLAINTEXT",
      "controller.quorum.voters": `1@127.0.0.1:${controller}`,
      "listener.name.clients.ssl.client.auth": "required",
      "listener.name.clients.ssl.keystore.type": "PEM",
      "listener.name.clients.ssl.keystore.key": server.key,
      "listener.name.clients.ssl.keystore.certificate.chain": server.chain,
      "listener.name.clients.ssl.truststore.type": "PEM",
      "listener.name.clients.ssl.truststore.certificates": authority.certificate,
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "super.users": "User:ANONYMOUS", // the principal of clients on the other listener
    },
  });
  const root = await WireClient.open(open);
  const as = async (subject: string | typeof SUBJECT) => {
    const { key, chain } = authority.issue({ subject });
    const client = await WireClient.open(secure, { key, cert: chain, ca: authority.certificate });
    const answer = await client.ask("DescribeLogDirs", 4, { topics: null });
    client.close();
    return answer?.["errorCode"];
  };
  try {
    const rule = { resourceType: 4, resourceName: "kafka-cluster", host: "127.0.0.1", operation: 8, permissionType: 3 };
    const make = async (given: object) => {
      const made = await root.ask("CreateAcls", 3, { creations: [{ ...rule, ...given }] });
      expect(made?.["results"]).toMatchObject([{ errorCode: 0 }]);
    };
    await make({ principal: `User:${NAME}` });
    expect([await as(SUBJECT), await as("CN=Al B-1,OU=a,O=Example Inc")]).toEqual([0, 31]);
    await make({ principal: `User:${FORMER_NAME}`, permissionType: 2 });
    expect(await as(SUBJECT), "a rule that denies, stored by an earlier build").toBe(31);
  } finally {
    root.close();
    await cluster.close();
  }
});
