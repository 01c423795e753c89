/** Real files and handshakes, with a clock that the test advances. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, describe, expect, test, vi } from "vitest";
import { nodeConfig } from "../../../src/node/config.js";
import { brokerUses, nodePortUses } from "../../../src/node/security/certificate-roles.js";
import { watchCertificates } from "../../../src/node/security/certificate-validity-monitor.js";
import { pkcs12Job } from "../../../src/platform/host/tls/pkcs12.js";
import { readSettings } from "../../../src/node/settings.js";
import type { OffloadParameters, World } from "../../../src/platform/world/world.js";
import { Authority, type Identity, pkcs12, type Wanted } from "../../protocol/security/certificates.js";

const directory = mkdtempSync(join(tmpdir(), "kontiki-watch-"));
afterAll(() => rmSync(directory, { recursive: true }));
afterEach(() => void vi.useRealTimers());
const [keyStore, trustStore] = [join(directory, "keys"), join(directory, "trust")];
const YEAR = { untilHours: 24 * 365 };
const authority = Authority.create("CA", YEAR);
const issue = (wanted: Wanted = {}, by = authority) => by.issue({ ...YEAR, ...wanted });
const save = ({ key, chain }: Identity) => writeFileSync(keyStore, key + chain);
const ALONE = { "controller.quorum.voters": "1@localhost:9093" };

function advance(ms: number): void {
  const nowMs = Date.now();
  vi.useFakeTimers({ toFake: ["Date"] });
  vi.setSystemTime(nowMs + ms);
}

async function start(identity: Identity, more: Record<string, string> = {}, trusted = [authority]) {
  save(identity);
  writeFileSync(trustStore, trusted.map(({ certificate }) => certificate).join(""));
  const given = {
    "node.id": "1",
    "process.roles": "broker,controller",
    "controller.quorum.voters": "1@localhost:9093,2@localhost:9193,3@localhost:9293",
    "controller.listener.names": "CONTROLLER",
    listeners: "REPLICATION://localhost:9091,CLIENT://localhost:9092,CONTROLLER://localhost:9093",
    "listener.security.protocol.map": "REPLICATION:SSL,CLIENT:SSL,CONTROLLER:SSL",
    "listener.name.replication.ssl.client.auth": "required",
    "log.dirs": directory,
    "ssl.keystore.location": keyStore,
    "ssl.keystore.password": "secret",
    "ssl.truststore.location": trustStore,
    ...more,
  };
  const config = nodeConfig(readSettings(new Map(Object.entries(given))).settings);
  const brokerIds = [1];
  const uses = [...brokerUses(config, () => brokerIds), ...nodePortUses(config, () => brokerIds)];
  const lines: { event?: string; listener: string; detail?: string }[] = [];
  const log = (fields: (typeof lines)[number]) => lines.push(fields);
  const timers: (() => Promise<void>)[] = [];
  const run = vi.fn(async (_: string, file: Uint8Array, given: OffloadParameters) => pkcs12Job(file, given, new Map()));
  const now = () => Date.now();
  const world = {
    clock: { nowMs: now, wallMs: now, after: (_: number, then: () => Promise<void>) => timers.push(then) },
    own: (promise: Promise<void>) => promise,
    logger: { info: log, warn: log, error: log },
    meter: { observe: () => undefined },
    worker: () => ({ run, end: () => undefined }),
  } as unknown as World;
  const findings = await watchCertificates(world, uses);
  return {
    lines,
    run,
    brokerIds,
    findings,
    codes: (listener: string) =>
      findings().flatMap((one) => (one.listener === listener ? `${one.code}${one.isProblem ? "!" : ""}` : [])),
    poll: () => timers.shift()?.(),
    serving: ({ chain }: Identity) =>
      uses.filter(({ tls }) => tls.current().own?.chain === chain).map(({ name }) => name),
  };
}

const ALL = ["REPLICATION", "CLIENT", "CONTROLLER"];
const NODES = ["REPLICATION", "CONTROLLER"];

describe("at startup", () => {
  test.each([
    [{ key: "weak-rsa" }, "no TLS handshake is possible"],
    [{ purpose: "server" }, "does not allow clientAuth"],
    [{ purpose: "client" }, "does not allow serverAuth"],
  ] as const)("a certificate with %j stops the node", async (wanted, reason) => {
    await expect(start(issue(wanted))).rejects.toThrow(reason);
  });

  test("a single node needs no clientAuth until another broker joins", async () => {
    const node = await start(issue({ purpose: "server" }), ALONE);
    expect(node.findings()).toEqual([]);
    node.brokerIds.push(2);
    await node.poll();
    expect([node.codes("REPLICATION")[0], node.codes("CONTROLLER")]).toEqual(["client-usage!", []]);
  });

  test.each([
    ["node-1.example.com", { names: ["node-1.example.com"] }, null],
    ["node-1.example.com", { names: ["*.example.com"] }, null],
    ["node-1.example.com", { names: ["node-2.example.com", "localhost"] }, "DNS:node-2.example.com, DNS:localhost"],
    ["node-1.example.com.", { names: ["node-1.example.com"] }, null],
    ["10.0.0.1", { addresses: ["10.0.0.1"] }, null],
    ["10.0.0.1", { names: ["10.0.0.1"], addresses: ["10.0.0.2"] }, "DNS:10.0.0.1, IP Address:10.0.0.2"],
    ["node-1.example.com", { names: [], addresses: [], subject: "CN=node-9" }, "CN=node-9"],
  ])("the advertised host %s is compared with a certificate for %j", async (host, wanted, names) => {
    const node = await start(issue(wanted), {
      ...ALONE,
      "advertised.listeners": `REPLICATION://${host}:9091,CLIENT://${host}:9092`,
      "listener.name.replication.ssl.endpoint.identification.algorithm": "",
    });
    expect(node.lines).toMatchObject(
      names === null ? [] : [{ listener: "CLIENT", detail: expect.stringContaining(names) }],
    );
  });

  test("a missing host name is a problem only where nodes verify it", async () => {
    const node = await start(issue({ names: ["elsewhere"] }));
    expect(ALL.map(node.codes)).toEqual([["host!"], ["host"], ["host!"]]);
  });

  test.each([
    [Authority.create("CA"), 'several CAs with the same name ("CN=CA")'],
    [Authority.create("Old", { fromHours: -2, untilHours: -1 }), 'an expired CA ("CN=Old")'],
    [Authority.create("Weak", { key: "weak-rsa" }), 'fewer than 2048 bits ("CN=Weak")'],
  ])("the log names a CA that OpenSSL may not use: case %#", async (ca, text) => {
    const { lines } = await start(issue(), {}, [authority, ca]);
    expect(lines.filter(({ detail }) => detail?.includes(text)).map(({ listener }) => listener)).toEqual(NODES);
  });
});

describe("a renewal", () => {
  test.each([
    ["no TLS handshake", issue({ key: "weak-rsa" }), ALL],
    ["clientAuth", issue({ purpose: "server" }), NODES],
    ["serverAuth", issue({ purpose: "client" }), ALL],
    ["advertised host", issue({ names: ["elsewhere"] }), ALL],
    ["not valid before", issue({ fromHours: 1 }), ALL],
    ["untrusted authority", issue({}, Authority.create("Other", YEAR)), NODES],
  ])("is rejected by the listeners that it would break: %s", async (reason, bad, rejecting) => {
    const [old, good] = [issue(), issue()];
    const node = await start(old);
    save(bad);
    advance(6_000);
    expect(node.serving(old)).toEqual(ALL); // A handshake does not load files that have not been validated.
    await node.poll();
    expect(node.serving(old)).toEqual(rejecting);
    const finding = { code: "rejected", isProblem: true, detail: expect.stringContaining(reason) };
    expect(node.findings()).toEqual(rejecting.map((listener) => ({ listener, ...finding })));

    node.lines.length = 0;
    save(good);
    await node.poll();
    await node.poll();
    expect([node.serving(good), node.findings()]).toEqual([ALL, []]);
    expect(node.lines).toMatchObject(ALL.map((listener) => ({ event: "certificates-renewed", listener })));
  });

  test("is accepted if the old certificate had the same defect", async () => {
    const node = await start(issue({ names: ["elsewhere"] }));
    const next = issue({ names: ["elsewhere"] });
    save(next);
    await node.poll();
    expect(node.serving(next)).toEqual(ALL);
  });

  test("that only some clients reject replaces an expired certificate", async () => {
    const node = await start(issue({ untilHours: 1 }));
    const next = issue({ names: ["elsewhere"] });
    save(next);
    advance(2 * 3_600_000);
    await node.poll();
    expect(node.serving(next)).toEqual(["CLIENT"]);
  });

  test("of a trust store whose last CA is truncated is rejected", async () => {
    const node = await start(issue());
    writeFileSync(trustStore, authority.certificate + Authority.create("Next").certificate.slice(0, 300));
    await node.poll();
    expect(node.codes("CONTROLLER")).toEqual(["rejected!"]);
  });

  test("is accepted once its validity has begun", async () => {
    const next = issue();
    const node = await start(issue({ fromHours: -3 }));
    advance(-2 * 3_600_000);
    save(next);
    await node.poll();
    expect(node.serving(next)).toEqual([]);
    vi.useRealTimers();
    await node.poll();
    expect(node.serving(next)).toEqual(ALL);
  });

  test("decrypts a shared PKCS#12 file once, in a worker, and survives the worker's failure", async () => {
    const rsaAuthority = Authority.create("RSA", { ...YEAR, key: "rsa" });
    const node = await start(issue(), {}, [authority, rsaAuthority]);
    const next = issue({ key: "rsa" }, rsaAuthority);
    writeFileSync(keyStore, pkcs12(next, "secret"));
    node.run.mockRejectedValueOnce(new Error("no thread"));
    await node.poll();
    expect(node.serving(next)).toEqual(["CLIENT", "CONTROLLER"]);
    advance(30_000);
    await node.poll();
    expect([node.serving(next), node.run.mock.calls.length]).toEqual([ALL, 2]);
  });
});

test.each(["certificate", "CA"])(
  "the expiry of the %s is reported as a warning in advance, and as an error once it has passed",
  async (which) => {
    const DAY_MS = 24 * 3_600_000;
    const short = { untilHours: 24 * 8 };
    const ca = Authority.create("CA", which === "CA" ? short : YEAR);
    const node = await start(issue(which === "CA" ? {} : short, ca), {}, [ca]);
    const codes = [node.codes("CONTROLLER")];
    for (const days of [2, 7]) {
      advance(days * DAY_MS);
      await node.poll();
      codes.push(node.codes("CONTROLLER"));
    }
    expect(codes).toEqual([[], ["expires-soon"], [which === "CA" ? "ca-validity!" : "validity!"]]);
  },
);
