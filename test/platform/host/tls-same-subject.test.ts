/** Trust stores with several certificates of one subject, as during a renewal, wherever a certificate is verified. */
import { once } from "node:events";
import * as https from "node:https";
import * as net from "node:net";
import * as tls from "node:tls";
import { describe, expect, onTestFinished, test } from "vitest";
import { HttpClient } from "../../../src/platform/host/http/client.js";
import { testIdentity } from "../../../src/platform/host/tls/handshake-self-test.js";
import { dialTls, TlsHandshakes } from "../../../src/platform/host/tls/tls-handshakes.js";
import type { TlsIdentity, TlsMaterial, TlsVersion } from "../../../src/platform/world/tls-option-types.js";
import { Authority, type Identity, selfSigned } from "../../protocol/security/certificates.js";

const [old, renewed, stranger, own] = [selfSigned(), selfSigned(), selfSigned(), selfSigned({ subject: "CN=own" })];
const storeOf = (...all: readonly { readonly certificate: string }[]) => all.map((one) => one.certificate).join("");

/** The peer's own OpenSSL has to load a weak key. */
const shown = ({ key, chain }: Identity) => ({ key, cert: chain, ciphers: "DEFAULT@SECLEVEL=0" });

function identity(of: Identity, authorities: string, version: TlsVersion = "TLSv1.3"): TlsIdentity {
  const material: TlsMaterial = { own: of, authorities };
  return { current: () => material, versions: [version], ciphers: null };
}

async function listen(server: net.Server): Promise<number> {
  server.on("connection", (socket) => sockets.push(socket.on("error", () => undefined)));
  const sockets: net.Socket[] = [];
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return (server.address() as net.AddressInfo).port;
}

const succeeds = (work: Promise<unknown>) => work.then(() => true, () => false); // prettier-ignore

type Accepts = (peer: Identity, store: string) => Promise<boolean>;

const byServer =
  (version: TlsVersion): Accepts =>
  async (peer, store) => {
    const server = net.createServer({ pauseOnConnect: true });
    const port = await listen(server);
    tls
      .connect({ host: "127.0.0.1", port, ca: own.certificate, ...shown(peer) })
      .on("error", () => undefined)
      .resume();
    const [socket] = (await once(server, "connection")) as [net.Socket];
    return succeeds(new TlsHandshakes().accept(socket, { ...identity(own, store, version), clients: "required" }));
  };

const byClient: Accepts = async (peer, store) => {
  const socket = net.connect(await listen(tls.createServer(shown(peer))), "127.0.0.1");
  await once(socket, "connect");
  return succeeds(dialTls(socket, { ...identity(own, store), name: "localhost" }, { timeoutMs: 5_000 }));
};

/** The second request reuses the connection, and the third needs a new one. */
const byHttpClient: Accepts = async (peer, store) => {
  let requests = 0;
  const port = await listen(
    https.createServer(shown(peer), (_, response) =>
      response.setHeader("connection", ++requests === 2 ? "close" : "keep-alive").end("ok"),
    ),
  );
  const http = new HttpClient(5_000, store);
  onTestFinished(() => http.close());
  const request = { method: "GET", origin: `https://127.0.0.1:${port}`, path: "/", headers: {}, body: Buffer.alloc(0) };
  const get = async () => {
    for await (const chunk of (await http.send(request)).body) expect(String(chunk)).toBe("ok");
  };
  const isAccepted = await succeeds(get().then(get).then(get));
  expect(requests).toBe(isAccepted ? 3 : 0);
  return isAccepted;
};

describe.each([
  ["a server with TLS 1.3", byServer("TLSv1.3"), "server"],
  ["a server with TLS 1.2", byServer("TLSv1.2"), "server"],
  ["a client", byClient, "client"],
  ["an HTTP client", byHttpClient, "client"],
] as const)("%s", (_, accepts, role) => {
  test("accepts every certificate in the trust store that has the same subject, and no other", async () => {
    const extended = selfSigned({ untilHours: 48 }, old);
    const store = storeOf(selfSigned({ fromHours: -3, untilHours: -2 }), old, renewed, extended);
    for (const peer of [old, renewed, extended]) expect(await accepts(peer, store)).toBe(true);
    for (const peer of [stranger, selfSigned({}, renewed)]) expect(await accepts(peer, store)).toBe(false);
    expect(await accepts(renewed, storeOf(old))).toBe(false);
    expect(await accepts(renewed, `${storeOf(old)}#${storeOf(renewed)}`)).toBe(false);
  });

  test.each([
    ["has expired", { fromHours: -3, untilHours: -2 }],
    ["is not valid yet", { fromHours: 1 }],
    ["is for the other role", { purpose: role }],
    ["has a short key", { key: "rsa-768" }],
  ] as const)("rejects a certificate in the trust store that %s", async (_, defect) => {
    const peers = [selfSigned(defect), selfSigned(defect)]; // OpenSSL itself finds only one of them
    for (const peer of peers) expect(await accepts(peer, storeOf(old, ...peers))).toBe(false);
  });

  test("does not trust an intermediate CA without its root", async () => {
    const intermediate = Authority.create("Root").below("Intermediate");
    expect(await accepts(intermediate.issue(), storeOf(old, renewed, intermediate))).toBe(false);
  });
});

test("a TLS session resumes with an old or a renewed certificate, until a reload removes that certificate", async () => {
  let current = identity(own, storeOf(old, renewed), "TLSv1.2");
  const serving = { ...current, current: () => current.current(), clients: "required" } as const;
  const server = net.createServer({ pauseOnConnect: true });
  const port = await listen(server);
  const sessions = new Map<Identity, Buffer | undefined>();
  async function connect(peer: Identity) {
    const client = tls.connect({
      host: "127.0.0.1",
      port,
      ca: own.certificate,
      session: sessions.get(peer),
      ...shown(peer),
    });
    const connected = succeeds(once(client.resume(), "secureConnect"));
    const [socket] = (await once(server, "connection")) as [net.Socket];
    if (!(await succeeds(new TlsHandshakes().accept(socket, serving))) || !(await connected)) return "rejected";
    sessions.set(peer, client.on("error", () => undefined).getSession());
    return client.isSessionReused() ? "resumed" : "new";
  }
  const both = async () => [await connect(old), await connect(renewed)];
  expect(await both()).toEqual(["new", "new"]);
  expect(await both()).toEqual(["resumed", "resumed"]);
  current = identity(own, storeOf(renewed));
  expect(await both()).toEqual(["rejected", "new"]);
});

test("clients check the host name of a certificate even if it is in their trust store", async () => {
  const peer = selfSigned({ names: ["elsewhere"], addresses: [] });
  for (const accepts of [byClient, byHttpClient]) expect(await accepts(peer, storeOf(old, peer, renewed))).toBe(false);
});

test("a node's own certificate passes the self-test before and after a renewal", async () => {
  for (const one of [old, renewed])
    expect(await testIdentity(identity(one, storeOf(old, renewed)), "localhost")).toEqual({
      asServer: null,
      asClient: null,
    });
});
