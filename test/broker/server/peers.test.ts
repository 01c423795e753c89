/** Inter-broker connections while the two brokers have different views of a broker registration. */
import { expect, test } from "vitest";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import { listTransactions } from "../../../src/broker/server/api/66-list-transactions.js";
import {
  findTransactions,
  type TransactionVerifierParts,
  PeerTransactionVerifier,
} from "../../../src/broker/server/peers/transaction-verifier.js";
import { claimAsText, PEER_SOFTWARE } from "../../../src/broker/server/peers/peer-handshake.js";
import { TransactionMarkerSender } from "../../../src/broker/server/peers/transaction-marker-sender.js";
import { PeerLinks, type PeerParts, type Question } from "../../../src/broker/server/peers/peer-links.js";
import { errorCode } from "../../../src/protocol/wire/errors.js";
import { encodeResponseFrame } from "../../../src/protocol/wire/frame.js";
import { ApiVersionsResponse } from "../../../src/protocol/wire/messages/18-api-versions.js";
import {
  AddPartitionsToTxnRequest,
  AddPartitionsToTxnResponse,
} from "../../../src/protocol/wire/messages/24-add-partitions-to-txn.js";
import { tokenAsVersion } from "../../../src/broker/replication/follower/replica-handshake.js";
import type { RequestContext } from "../../../src/broker/server/request-context.js";
import type { BrokerServices } from "../../../src/broker/server/api-handler-dependencies.js";
import type { Connection, ConnectionEnd } from "../../../src/platform/world/network.js";
import type { World } from "../../../src/platform/world/world.js";
import { SimTime } from "../groups/world.js";

const SELF = nodeId(1);
const OTHER = nodeId(2);

test("a connection names the registration that its token was issued for, even if a newer one is known", async () => {
  const time = new SimTime();
  let sent = "";
  const connection: Partial<Connection> = {
    onData: () => undefined,
    onFinish: () => undefined,
    onDrain: () => undefined,
    onEnd: (callback: (end: ConnectionEnd) => void) => (connection.destroy = () => callback("reset")),
    write: (parts) => {
      sent += Buffer.concat(parts).toString("latin1");
      connection.destroy?.();
      return true;
    },
  };
  const world = { ...worldOf(time), network: { connect: () => Promise.resolve(connection) } } as unknown as World;
  const broker = { epoch: 7n, listeners: [{ name: "INTERNAL", host: "other", port: 1 }] };
  const coordination = { brokerEpoch: 8n, sessionToken: () => "token", image: { broker: () => broker } };
  const parts = { nodeId: SELF, listener: "INTERNAL", coordination } as unknown as PeerParts;
  const question = { request: AddPartitionsToTxnRequest, response: AddPartitionsToTxnResponse, version: 5, value: {} };

  const asked = new PeerLinks(world, parts).ask(OTHER, "questions", question, 1_000);
  await time.settle();
  expect(await asked).toBeNull();
  const claim = { from: SELF, brokerEpoch: 7n, purpose: "questions", link: 1, token: "token" } as const;
  expect(sent).toContain(tokenAsVersion(claimAsText(claim)));
});

test("a connection that dies silently delays markers only for seconds", async () => {
  const time = new SimTime();
  const own = worldOf(time);
  let connections = 0;
  const connect = () => {
    connections++;
    let hear = (_chunk: Uint8Array) => undefined as void;
    let end = (_why: ConnectionEnd) => undefined as void;
    const first = encodeResponseFrame(ApiVersionsResponse.key, 3, 1, ApiVersionsResponse.encode({}, 3));
    let written = 0;
    return Promise.resolve({
      onData: (callback) => void (hear = callback),
      onFinish: () => undefined,
      onDrain: () => undefined,
      onEnd: (callback) => void (end = callback),
      write: () => {
        if (written++ === 0) own.clock.soon(() => hear(Buffer.concat(first)));
        return true;
      },
      destroy: () => end("closed"),
    } satisfies Partial<Connection>);
  };
  const world = { ...own, network: { connect } } as unknown as World;
  const broker = { epoch: 7n, listeners: [{ name: "INTERNAL", host: "other", port: 1 }] };
  const coordination = { sessionToken: () => "token", image: { broker: () => broker } };
  const links = new PeerLinks(world, { nodeId: SELF, listener: "INTERNAL", coordination } as unknown as PeerParts);
  const markers = new TransactionMarkerSender(world, links);
  const end = { producerId: 1n, producerEpoch: 0, commit: true, coordinatorEpoch: 0, epochRises: false };

  const told: string[] = [];
  const tell = () => void markers.writeMarker(OTHER, { topic: "a", partition: 0 }, end).then((one) => told.push(one));
  tell();
  await time.advance(6_000);
  expect(told).toEqual(["NETWORK_EXCEPTION"]);
  tell();
  await time.advance(6_000);
  expect([told.length, connections]).toEqual([2, 2]);
});

test("if a coordinator does not recognize this broker, the request is retried on a new connection without a producer error", async () => {
  const time = new SimTime();
  const renewed: number[] = [];
  const answer = { errorCode: errorCode("CLUSTER_AUTHORIZATION_FAILED"), resultsByTransaction: [] };
  const parts = {
    nodeId: SELF,
    links: { ask: () => Promise.resolve(answer), renew: (to: number) => renewed.push(to) },
    settings: { number: () => 100 },
    transactions: () => ({ coordinatorOf: () => OTHER }),
  } as unknown as TransactionVerifierParts;
  const producer = { transactionalId: "id", producerId: 1n, producerEpoch: 0 };

  const verified = new PeerTransactionVerifier(time.world(), parts).verify(
    producer,
    { topic: "a", partition: 0 },
    { add: true },
  );
  await time.settle();
  expect(await verified).toBe("COORDINATOR_NOT_AVAILABLE");
  expect(renewed).toEqual([OTHER]);
});

test("a broker that took over another broker's address is not trusted for transactions or queried again", async () => {
  const world = new SimTime().world();
  const coordination = { checkSessionToken: () => false };
  const peers = new PeerLinks(world, { nodeId: SELF, listener: "", coordination } as unknown as PeerParts);
  const transactions = { list: () => Promise.resolve({ ok: true, value: [] }) };
  const services = { peers, transactions, world } as unknown as BrokerServices;
  const claim = claimAsText({ from: OTHER, brokerEpoch: 7n, purpose: "lookups", link: 1, token: "for-another" });
  const connection = { softwareName: PEER_SOFTWARE, softwareVersion: tokenAsVersion(claim) };
  const context = { connection, could: () => true } as unknown as RequestContext;

  const renewed: number[] = [];
  const links = {
    async ask(
      _to: number,
      _purpose: string,
      { request, version, value }: Question<unknown, unknown, unknown, unknown>,
    ) {
      const asked = Object.assign(context, { version });
      const { body } = await listTransactions.handle(services, request.toBytes(value, version), asked);
      return { errorCode: 0, ...(body as object) }; // the shape of a decoded response
    },
    renew: (to: number) => renewed.push(to),
  } as unknown as PeerLinks;
  // an empty list would cause the transactions to be aborted
  expect(await findTransactions(links, OTHER, [1n])).toBeNull();
  expect(renewed).toEqual([OTHER]);
});

function worldOf(time: SimTime) {
  const { clock, random, logger } = time.world();
  return { clock, random, logger };
}
