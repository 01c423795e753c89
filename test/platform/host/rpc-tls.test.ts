/** gRPC over TLS between nodes: which peers are accepted or rejected, and which errors both sides report. */
import * as net from "node:net";
import * as tls from "node:tls";
import { afterEach, describe, expect, test } from "vitest";
import { RpcHub } from "../../../src/platform/host/rpc/rpc-hub.js";
import type { RpcSecurity, Untrusted } from "../../../src/platform/host/rpc/mutual-tls-authentication.js";
import type { RpcEnd } from "../../../src/platform/world/rpc.js";
import type { TlsMaterial } from "../../../src/platform/world/tls-option-types.js";
import { describeRpc } from "../conformance/rpc.js";
import { Authority, type Identity, type Wanted } from "../../protocol/security/certificates.js";
import { hostWorldFactory } from "./world-factory.js";

const HOST = "127.0.0.1";
const METHOD = "kontiki.test.v1.Test/Echo";

const ours = Authority.create("ours");
const others = Authority.create("others");
const NODE: Wanted = { subject: "CN=node,O=Example" };

class Member {
  readonly told: Untrusted[] = [];
  shown: TlsMaterial;

  constructor(
    identity: Identity,
    readonly accepts: "tls" | "both" = "tls",
    trusted = [ours],
  ) {
    this.shown = material(identity, trusted);
  }

  get security(): RpcSecurity {
    const identity = { current: () => this.shown, versions: ["TLSv1.2", "TLSv1.3"] as const, ciphers: null };
    return {
      accepts: { plaintext: this.accepts === "both", tls: true },
      serving: { ...identity, clients: "required" },
      dialling: (host) => ({ ...identity, name: host }),
      isNode: (subject) => subject === NODE.subject,
      onUntrusted: (refusal) => void this.told.push(refusal),
    };
  }
}

function material({ key, chain }: Identity, trusted: readonly Authority[]): TlsMaterial {
  return { own: { key, chain }, authorities: trusted.map((one) => one.certificate).join("") };
}

const ends: (() => unknown)[] = [];
afterEach(async () => {
  for (const end of ends.splice(0).reverse()) await end();
});

/** Starts an echo server and returns its port. */
async function serving(security: RpcSecurity | null): Promise<number> {
  const host = await hostWorldFactory();
  const hub = await RpcHub.start({ listen: { host: HOST, port: 0 }, security });
  ends.push(
    () => hub.close(),
    () => host.end(),
  );
  const { rpc } = await host.world({ rpc: hub });
  rpc.serve(METHOD, (stream) => {
    stream.onMessage((message) => void stream.send(message));
    stream.onDrain(() => undefined);
    stream.onEnd(() => undefined);
  });
  return hub.port;
}

/** @returns the reply, or the reason why the stream ended */
async function greet(port: number, security: RpcSecurity | null, host = HOST): Promise<string | RpcEnd> {
  const worlds = await hostWorldFactory();
  const hub = await RpcHub.start({ listen: null, security });
  ends.push(
    () => hub.close(),
    () => worlds.end(),
  );
  const stream = (await worlds.world({ rpc: hub })).rpc.open({ host, port }, METHOD);
  stream.onDrain(() => undefined);
  return new Promise((resolve) => {
    stream.onEnd(resolve);
    stream.onMessage((message) => resolve(Buffer.from(message).toString()));
    stream.send(Buffer.from("hello"));
  });
}

describeRpc("Node, gRPC over TLS between nodes", async () => {
  const host = await hostWorldFactory();
  const member = new Member(ours.issue(NODE));
  const hub = await RpcHub.start({ listen: { host: HOST, port: 0 }, security: member.security });
  const other = await RpcHub.start({ listen: null, security: member.security });
  const free = await RpcHub.start({ listen: { host: HOST, port: 0 } });
  free.close();
  return {
    server: await host.world({ rpc: hub }),
    client: await host.world({ rpc: other }),
    address: { host: HOST, port: hub.port },
    nobody: { host: HOST, port: free.port },
    run: (work) => work(),
    async end() {
      await host.end();
      hub.close();
      other.close();
    },
  };
});

describe("between nodes with certificates", () => {
  test.each<[string, () => Member, RegExp, RegExp]>([
    [
      "a client's certificate of the same authority",
      () => new Member(ours.issue({ subject: "CN=alice,O=Example" })),
      /CN=alice,O=Example is not a node of this cluster: use the same subject for all nodes, CN=node,O=Example/,
      /CN=alice,O=Example is not a node of this cluster: use the same subject for all nodes, CN=node,O=Example/,
    ],
    ["a certificate of another authority", () => new Member(others.issue(NODE)), /./, /./],
    [
      "a certificate that has expired",
      () => new Member(ours.issue({ ...NODE, fromHours: -2, untilHours: -1 })),
      /expired/,
      /expired/,
    ],
    [
      "a server's certificate alone",
      () => new Member(ours.issue({ ...NODE, purpose: "server" })),
      /not valid for this purpose/,
      /not valid for this purpose/,
    ],
  ])("%s is rejected, and both sides report why", async (_, make, toldThem, toldUs) => {
    const [node, stranger] = [new Member(ours.issue(NODE)), make()];
    const port = await serving(node.security);
    expect(await greet(port, stranger.security)).toBe("untrusted");
    expect(stranger.told).toMatchObject([{ dial: "ours", peer: { host: HOST, port }, why: toldThem }].map(loosely));
    expect(node.told).toMatchObject([{ dial: "theirs", why: toldUs }].map(loosely));
    expect(await greet(port, node.security)).toBe("hello");
  });

  test("a node rejects a server that presents an untrusted certificate", async () => {
    const node = new Member(ours.issue(NODE));
    for (const stranger of [
      new Member(ours.issue({ subject: "CN=alice,O=Example" })),
      new Member(others.issue(NODE)),
      new Member(ours.issue({ ...NODE, names: ["elsewhere.example"], addresses: [] })),
      new Member(ours.issue({ ...NODE, untilHours: -1, fromHours: -2 })),
    ])
      expect(await greet(await serving(stranger.security), node.security)).toBe("untrusted");
    expect(node.told).toHaveLength(4);
  });

  test("a plaintext peer is rejected in either direction", async () => {
    const node = new Member(ours.issue(NODE));
    expect(await greet(await serving(node.security), null)).toBe("hung-up");
    expect(await greet(await serving(null), node.security)).toBe("untrusted");
  });

  test("the certificate must contain the dialled host name", async () => {
    const node = new Member(ours.issue(NODE));
    const port = await serving(new Member(ours.issue({ ...NODE, names: ["localhost"], addresses: [] })).security);
    expect(await greet(port, node.security, "localhost")).toBe("hello");
    expect(await greet(port, node.security)).toBe("untrusted");
  });
});

describe("while a cluster migrates to TLS", () => {
  const changing = new Member(ours.issue(NODE), "both");

  test("a node that accepts both TLS and plaintext communicates with nodes in either mode", async () => {
    const both = await serving(changing.security);
    expect(await greet(both, null)).toBe("hello");
    expect(await greet(both, new Member(ours.issue(NODE)).security)).toBe("hello");
    expect(await greet(both, changing.security)).toBe("hello");
    expect(await greet(await serving(null), changing.security)).toBe("hello");
    expect(await greet(await serving(new Member(ours.issue(NODE)).security), changing.security)).toBe("hello");
  });

  test("an untrusted certificate does not cause a fallback to plaintext", async () => {
    const stranger = new Member(others.issue(NODE), "both");
    expect(await greet(await serving(stranger.security), changing.security)).toBe("untrusted");
    expect(await greet(await serving(changing.security), stranger.security)).toBe("untrusted");
  });

  test("new node and CA certificates apply from the next connection", async () => {
    const next = Authority.create("next");
    const [server, client] = [new Member(ours.issue(NODE)), new Member(ours.issue(NODE))];
    const port = await serving(server.security);
    for (const member of [server, client]) member.shown = material(ours.issue(NODE), [ours, next]);
    expect(await greet(port, client.security)).toBe("hello");
    client.shown = material(next.issue(NODE), [ours, next]);
    expect(await greet(port, client.security)).toBe("hello");
    server.shown = material(next.issue(NODE), [next]);
    expect(await greet(port, client.security)).toBe("hello");
    expect(await greet(port, new Member(ours.issue(NODE)).security)).toBe("untrusted");
  });
});

test("silent or malformed connections do not keep nodes from connecting", async () => {
  const node = new Member(ours.issue(NODE), "both");
  const port = await serving(node.security);
  const silent = await Promise.all(Array.from({ length: 300 }, () => connected(port)));
  ends.push(() => silent.forEach((one) => one.destroy()));
  (await connected(port)).end("\u0016\u0003nonsense");
  (await connected(port)).end("GET / HTTP/1.1\r\n\r\n");
  expect(await greet(port, node.security)).toBe("hello");
  expect(await greet(port, null)).toBe("hello");
});

test("a client whose certificate is not a node's gets no HTTP/2 session", async () => {
  const port = await serving(new Member(ours.issue(NODE)).security);
  const { key, chain } = ours.issue({ subject: "CN=alice,O=Example" });
  const socket = tls.connect({ host: HOST, port, key, cert: chain, ca: ours.certificate, ALPNProtocols: ["h2"] });
  socket.write("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
  const heard: Buffer[] = [];
  socket.on("data", (chunk: Buffer) => heard.push(chunk));
  await new Promise((resolve) => socket.on("close", resolve).on("error", () => undefined));
  const SETTINGS = 4;
  expect(Buffer.concat(heard)[3]).not.toBe(SETTINGS);
});

function connected(port: number): Promise<net.Socket> {
  return new Promise((resolve, reject) => {
    const socket = net.connect(port, HOST, () => resolve(socket));
    socket.on("error", reject).on("error", () => undefined);
  });
}

/** Turns the `why` regular expression into a matcher. */
function loosely<T extends { readonly why: RegExp }>(one: T): object {
  return { ...one, why: expect.stringMatching(one.why) as unknown };
}
