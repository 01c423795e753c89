/** Tests TLS in the World's network against Node's TLS client and the openssl client. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import * as net from "node:net";
import * as tls from "node:tls";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import type { HostWorld } from "../../../src/platform/host/create-real-world.js";
import type { Connection, ListenOptions, Network, NetworkFault } from "../../../src/platform/world/network.js";
import type { TlsClientOptions, TlsMaterial, TlsServerOptions } from "../../../src/platform/world/tls-option-types.js";
import { describeNetwork } from "../conformance/network.js";
import { Authority, type Identity } from "../../protocol/security/certificates.js";
import { withLongSubjectLength } from "../../protocol/security/odd-certificate.js";
import { hostWorldFactory, type HostWorldFactory } from "./world-factory.js";

const authority = Authority.create("Ours");
const other = Authority.create("Theirs");
const server = authority.issue({ subject: "CN=node-1,O=Example" });

function material(own: Identity | null, authorities: string | null = authority.certificate): TlsMaterial {
  return { own: own === null ? null : { key: own.key, chain: own.chain }, authorities };
}

function serving(more: Partial<TlsServerOptions> & { readonly material?: TlsMaterial } = {}): TlsServerOptions {
  const { material: shown = material(server) } = more;
  return { current: () => shown, versions: ["TLSv1.2", "TLSv1.3"], ciphers: null, clients: "none", ...more };
}

function dialling(own: Identity | null = null, more: Partial<TlsClientOptions> = {}): TlsClientOptions {
  const shown = material(own);
  return { current: () => shown, versions: ["TLSv1.2", "TLSv1.3"], ciphers: null, name: "localhost", ...more };
}

/** Wraps a network so that every connection uses TLS. */
function secured(network: Network): Network {
  const [serve, dial] = [serving(), dialling(null, { name: null })];
  return {
    listen: (options, onConnection) => network.listen({ ...options, tls: serve }, onConnection),
    connect: (options) => network.connect({ ...options, tls: dial }),
    prepare: (hosts) => network.prepare(hosts),
  };
}

describeNetwork("Node, TLS", async () => {
  const worlds = await hostWorldFactory();
  return {
    ...worlds,
    world: async (options) => {
      const world = await worlds.world(options);
      return Object.create(world, { network: { value: secured(world.network) } }) as HostWorld;
    },
  };
});

describe("TLS", () => {
  let worlds: HostWorldFactory;
  let world: HostWorld;
  beforeAll(async () => {
    worlds = await hostWorldFactory();
    world = await worlds.world();
  });
  afterAll(() => worlds.end());

  interface Listening {
    readonly port: number;
    readonly connections: Connection[];
    readonly refused: NetworkFault[];
  }

  /** Starts an echo server. */
  async function listen(served: TlsServerOptions, more: Partial<ListenOptions> = {}): Promise<Listening> {
    const connections: Connection[] = [];
    const refused: NetworkFault[] = [];
    const options = {
      host: "127.0.0.1",
      port: 0,
      tls: served,
      onRejected: (_: unknown, fault: NetworkFault) => void refused.push(fault),
      ...more,
    };
    const { port } = await world.network.listen(options, (connection) => {
      connections.push(connection);
      connection.onData((chunk) => connection.write([Buffer.from(chunk)]));
    });
    return { port, connections, refused };
  }

  const dial = (port: number, how: TlsClientOptions) =>
    world.network.connect({ host: "127.0.0.1", port, timeoutMs: 5_000, tls: how });

  async function echo(connection: Connection, text = "hello"): Promise<string> {
    return new Promise((resolve) => {
      let heard = "";
      connection.onData((chunk) => {
        heard += Buffer.from(chunk).toString();
        if (heard.length >= text.length) resolve(heard);
      });
      connection.onFinish(() => connection.finish());
      connection.onEnd((end) => resolve(end));
      connection.write([Buffer.from(text)]);
    });
  }

  test("both sides know each other by the subjects of their certificates", async () => {
    const { port, connections } = await listen(serving({ clients: "required" }));
    const connection = await dial(port, dialling(authority.issue({ subject: "CN=alice,OU=Sales,O=Example" })));
    expect(await echo(connection)).toBe("hello");
    expect(connection.tls).toEqual({ subject: "CN=node-1,O=Example" });
    expect(connections.map((one) => one.tls)).toEqual([{ subject: "CN=alice,OU=Sales,O=Example" }]);
    expect(connections[0]?.remote.host).toBe("127.0.0.1");
  });

  test.each([
    ["another authority", material(other.issue()), {}, "an untrusted authority"],
    ["an expired certificate", material(authority.issue({ untilHours: -0.1 })), {}, "has expired"],
    ["one that is not valid yet", material(authority.issue({ fromHours: 1 })), {}, "not valid yet"],
    ["another name", material(authority.issue({ names: ["elsewhere.example"] })), {}, "elsewhere.example"],
    ["another address", material(authority.issue({ addresses: ["10.0.0.1"] })), { name: "127.0.0.1" }, "10.0.0.1"],
    ["a certificate for clients", material(authority.issue({ purpose: "client" })), {}, "extended key usage"],
    ["no common version", material(server), { versions: ["TLSv1.2"] as const }, "no common TLS version"],
  ])("connecting to a server with %s fails with that reason", async (_, shown, how, told) => {
    const { port, connections } = await listen(serving({ material: shown, versions: ["TLSv1.3"] }));
    await expect(dial(port, dialling(null, how))).rejects.toMatchObject({
      code: "untrusted",
      message: expect.stringContaining(told) as string,
    });
    expect(connections).toEqual([]);
  });

  test("host names and IP addresses are verified only on request", async () => {
    const { port } = await listen(serving({ material: material(authority.issue({ names: ["elsewhere.example"] })) }));
    expect(await echo(await dial(port, dialling(null, { name: null })))).toBe("hello");
    expect(await echo(await dial(port, dialling(null, { name: "127.0.0.1" })))).toBe("hello");
  });

  test.each([
    ["none", "required", null],
    ["one of another authority", "required", other.issue()],
    ["one of another authority", "requested", other.issue()],
    ["an expired one", "required", authority.issue({ untilHours: -0.1 })],
    ["one for servers", "required", authority.issue({ purpose: "server" })],
  ] as const)("a client that presents %s is rejected if a certificate is %s", async (_, clients, own) => {
    for (const versions of [["TLSv1.2"], ["TLSv1.3"]] as const) {
      const { port, connections, refused } = await listen(serving({ clients }));
      const heard = await dial(port, dialling(own, { versions })).then(echo, (fault: NetworkFault) => fault.code);
      expect(["untrusted", "reset", "closed"]).toContain(heard);
      await vi.waitFor(() => expect(refused).toHaveLength(1));
      expect([refused[0]?.code, connections]).toEqual(["untrusted", []]);
    }
  });

  test.each([
    ["key too weak", Authority.create("Weak", { key: "weak-rsa" }), true],
    ["that of its CA, has expired", Authority.create("Old", { fromHours: -2, untilHours: -1 }), true],
    ["the name of a trusted one", Authority.create("Ours"), false],
  ])("a client that its CA disqualifies gets the true reason: %s", async (reason, ca, isTrusted) => {
    const trusted = material(server, isTrusted ? ca.certificate : authority.certificate);
    const { port, refused } = await listen(serving({ clients: "required", material: trusted }));
    const { key, chain: cert } = ca.issue();
    const client = tls.connect({ host: "127.0.0.1", port, rejectUnauthorized: false, key, cert });
    const [error] = (await once(client.resume(), "error")) as [NodeJS.ErrnoException];
    expect(error.code).toMatch(/ALERT_CERTIFICATE_(UNKNOWN|EXPIRED)/);
    expect(refused[0]?.detail).toContain(reason);
  });

  test("a client without a certificate is accepted if certificates are optional", async () => {
    const { port, connections } = await listen(serving({ clients: "requested" }));
    expect(await echo(await dial(port, dialling()))).toBe("hello");
    expect(connections[0]?.tls).toEqual({ subject: null });
  });

  const late = authority.issue({ subject: "CN=late", fromHours: -2, untilHours: -1 });
  test.each([
    ["of another authority", other.issue(), "UNKNOWN_CA"],
    ["that has expired", late, "CERTIFICATE_EXPIRED"],
    ["that only servers may show", authority.issue({ purpose: "server" }), "UNSUPPORTED_CERTIFICATE"],
    ["that is missing", null, "CERTIFICATE_REQUIRED"],
    ["that stands for nobody", authority.issue({ subject: "CN=nobody" }), "CERTIFICATE_UNKNOWN"],
  ])("a client receives an alert for a certificate %s", async (_, own, alert) => {
    const { port } = await listen(serving({ clients: "required", admits: (subject) => subject !== "CN=nobody" }));
    const ciphers = ["TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"];
    for (const cipher of ciphers) {
      const options = { host: "127.0.0.1", port, servername: "localhost", ca: authority.certificate, ciphers: cipher };
      let session: Buffer | undefined;
      for (const time of ["first", "again, with the session that it was given"]) {
        const client = tls.connect({ ...options, key: own?.key, cert: own?.chain, session });
        client.on("session", (given) => (session = given));
        client.write("a request that nobody reads");
        const [error] = (await once(client.resume(), "error")) as [NodeJS.ErrnoException];
        expect([cipher, time, error.code?.replace(/.*_ALERT_/, "")]).toEqual([cipher, time, alert]);
        expect(session).toBeDefined();
      }
    }
  });

  test.each([
    ["of another authority", other.issue(), "UNKNOWN_CA"],
    ["that has expired", late, "CERTIFICATE_EXPIRED"],
    ["that is missing", null, "BAD_CERTIFICATE"],
    ["that stands for nobody", authority.issue({ subject: "CN=nobody" }), "CERTIFICATE_UNKNOWN"],
  ])("with TLS 1.2, a client receives an alert during the handshake for a certificate %s", async (_, own, alert) => {
    const { port } = await listen(serving({ clients: "required", admits: (subject) => subject !== "CN=nobody" }));
    for (let i = 0; i < 20; i++) {
      const options = { host: "127.0.0.1", port, servername: "localhost", ca: authority.certificate };
      const client = tls.connect({ ...options, key: own?.key, cert: own?.chain, maxVersion: "TLSv1.2" });
      const shaken = vi.fn();
      client.once("secureConnect", shaken);
      const [error] = (await once(client, "error")) as [NodeJS.ErrnoException];
      expect([error.code?.replace(/.*_ALERT_/, ""), shaken.mock.calls]).toEqual([alert, []]);
    }
  });

  test("a certificate whose subject is not admitted is rejected", async () => {
    const { port, refused, connections } = await listen(
      serving({ clients: "required", admits: (subject) => subject !== "CN=nobody" }),
    );
    const nobody = dialling(authority.issue({ subject: "CN=nobody" }));
    const heard = await dial(port, nobody).then(echo, (fault: NetworkFault) => fault.code);
    expect(heard).toBe("untrusted");
    expect(await echo(await dial(port, dialling(authority.issue({ subject: "CN=somebody" }))))).toBe("hello");
    expect(refused.map((fault) => fault.message)).toEqual([expect.stringContaining("CN=nobody")]);
    expect(connections).toHaveLength(1);
  });

  test.each(["requested", "required"] as const)(
    "a malformed certificate that OpenSSL can parse is rejected without affecting other clients: %s",
    async (clients) => {
      const { port, connections, refused } = await listen(serving({ clients }));
      const { key, certificate } = other.issue({ subject: "CN=odd" });
      const cert = withLongSubjectLength(certificate, 8);
      const socket = tls.connect({ port, host: "127.0.0.1", ca: authority.certificate, key, cert });
      socket.on("error", () => undefined);
      await new Promise((resolve) => socket.once("close", resolve));
      expect([connections.length, refused.map(({ code }) => code)]).toEqual([0, ["untrusted"]]);
      expect(await echo(await dial(port, dialling(authority.issue())))).toBe("hello");
    },
  );

  test("a resumed session keeps the client's subject", async () => {
    const { port, connections } = await listen(serving({ clients: "required" }));
    const { key, chain: cert } = authority.issue({ subject: "CN=again" });
    let session: Buffer | undefined;
    for (const resumed of [false, true]) {
      const socket = tls.connect({
        port,
        host: "127.0.0.1",
        ca: authority.certificate,
        key,
        cert,
        ...(session && { session }),
      });
      socket.on("session", (one) => (session = one));
      await once(socket, "secureConnect");
      socket.write("x");
      await once(socket, "data");
      expect(socket.isSessionReused()).toBe(resumed);
      socket.destroy();
    }
    expect(connections.map((one) => one.tls?.subject)).toEqual(["CN=again", "CN=again"]);
  });

  test("certificates can be replaced while connections stay open", async () => {
    let shown = material(server);
    const { port } = await listen({ ...serving(), current: () => shown });
    const first = await dial(port, dialling());
    shown = material(authority.issue({ subject: "CN=new" }));
    const second = await dial(port, dialling());
    expect([first.tls?.subject, second.tls?.subject]).toEqual(["CN=node-1,O=Example", "CN=new"]);
    expect(await echo(first)).toBe("hello");
  });

  test.each([
    ["a request in plain text", Buffer.from([0, 0, 0, 20, 0, 18, 0, 3]), "set security.protocol=SSL"],
    ["HTTP", Buffer.from("GET /metrics HTTP/1.1\r\n\r\n"), "a plaintext HTTP request"],
    ["noise", Buffer.from([0x16, 9, 9, 9]), "non-TLS data"],
  ])("%s closes the connection, and the reason is reported", async (_, sent, told) => {
    const { port, refused } = await listen(serving());
    const socket = net.connect(port, "127.0.0.1", () => socket.write(sent)).on("error", () => undefined);
    await once(socket, "close");
    expect(refused.map((fault) => fault.message)).toEqual([expect.stringContaining(told)]);
  });

  test("connecting to a plaintext port reports that it does not use TLS", async () => {
    const plain = net.createServer((socket) =>
      socket.on("error", () => undefined).once("data", () => socket.end("HTTP/1.1 400 Bad Request\r\n\r\n")),
    );
    await once(plain.listen(0, "127.0.0.1"), "listening");
    const { port } = plain.address() as net.AddressInfo;
    await expect(dial(port, dialling())).rejects.toThrow("does not use TLS");
    plain.close();
  });

  test("a peer that the listener's address filter rejects is dropped before the handshake", async () => {
    const welcomes = vi.fn(() => false);
    const { port, refused } = await listen(serving(), { welcomes });
    await expect(dial(port, dialling())).rejects.toMatchObject({ code: "reset" });
    expect([welcomes.mock.calls, refused]).toEqual([[[{ host: "127.0.0.1", port: expect.any(Number) as number }]], []]);
  });

  test("a large write arrives whole, and its buffers are released", async () => {
    const { port } = await listen(serving());
    const connection = await dial(port, dialling());
    const release = vi.fn();
    const bytes = Buffer.alloc(3_000_000, "kontiki ");
    const received: Buffer[] = [];
    connection.onData((chunk) => received.push(Buffer.from(chunk)));
    connection.write([bytes.subarray(0, 10), bytes.subarray(10)], release);
    await vi.waitFor(() => expect(Buffer.concat(received).equals(bytes)).toBe(true), 10_000);
    expect(release).toHaveBeenCalledTimes(1);
  });

  test("openssl's client is served, and checks the chain", async () => {
    const below = authority.below("Between").issue();
    const { port } = await listen(serving({ material: material(below) }));
    const output = await new Promise<string>((resolve) => {
      const args = ["s_client", "-connect", `127.0.0.1:${port}`, "-showcerts", "-verify_hostname", "localhost"];
      const child = execFile("openssl", args, (_, stdout) => resolve(stdout));
      child.stdin?.end("Q\n");
    });
    expect(output.match(/BEGIN CERTIFICATE/g)).toHaveLength(2);
    expect(output).toContain("TLSv1.3");
  });
});
