/** Client telemetry end to end: the subscription in the metadata, the client requests, and the /metrics output. */
import { beforeAll, describe, expect, test } from "vitest";
import { uuidFromBytes, type Uuid } from "../../../../src/platform/base/branded-id-types.js";
import { ClientTelemetry, INSTANCES_MAX } from "../../../../src/broker/server/telemetry/client-telemetry.js";
import { BROKER_LIMITS, CLIENT_LIMITS, PushedSeries } from "../../../../src/broker/server/telemetry/pushed-series.js";
import { wrongMatch, type ClientIdentity } from "../../../../src/broker/server/telemetry/subscriptions.js";
import type { Coordination } from "../../../../src/controller/coordination/broker-facing-interface.js";
import { HostMeter } from "../../../../src/platform/host/metrics/host-meter.js";
import { prometheusText } from "../../../../src/platform/host/metrics/prometheus.js";
import { ClusterImage } from "../../../../src/controller/metadata/image-implementation.js";
import type { ImageChanges } from "../../../../src/controller/metadata/image-interfaces.js";
import { replay } from "../../../../src/controller/metadata/replay.js";
import type { PushTelemetryRequest } from "../../../../src/protocol/wire/messages/72-push-telemetry.js";
import { codecName, compress, initCodecs } from "../../../../src/protocol/records/compression-codecs.js";
import type { World } from "../../../../src/platform/world/world.js";
import { drawsFrom } from "../../../draws.js";
import { parseScrape } from "../../../node/metrics/prometheus.js";
import { otlp, type Written } from "./otlp-writer.js";

const MAX_BYTES = 1024 * 1024;
const RATE: Written = { name: "org.apache.kafka.producer.record.send.rate", points: [[1.5]] };

beforeAll(initCodecs);

function idOf(n: number): Uuid {
  const bytes = Buffer.alloc(16, 1);
  bytes.writeInt32BE(n, 12);
  return uuidFromBytes(bytes);
}

const pageOf = async (meter: HostMeter) => Buffer.concat(await prometheusText([await meter.scrape()])).toString();

class Broker {
  nowMs = 0;
  readonly warnings: string[] = [];
  readonly meter = new HostMeter();
  readonly telemetry: ClientTelemetry;
  image = ClusterImage.empty;
  #listener: Parameters<Coordination["onImage"]>[0] = () => undefined;

  constructor(everybody: Record<string, string> | null = { metrics: "*", "interval.ms": "1000" }) {
    const logger = { warn: (_: unknown, line: string) => this.warnings.push(line) };
    const world = { clock: { nowMs: () => this.nowMs }, logger, meter: this.meter } as unknown as World;
    this.telemetry = new ClientTelemetry(world, this, { number: () => MAX_BYTES });
    if (everybody !== null) this.subscribe("all", everybody);
  }

  onImage(listener: Parameters<Coordination["onImage"]>[0]): void {
    this.#listener = listener;
  }

  subscribe(name: string, settings: Record<string, string | null>): void {
    const before = this.image;
    const changes = Object.entries(settings).map(([setting, value]) => ({ name: setting, value }));
    this.image = replay(
      before,
      [{ kind: "config-changed", type: "client-metrics", name, changes }],
      before.position + 1n,
    );
    this.#listener(this.image, before, { configs: new Set([`client-metrics/${name}`]) } as unknown as ImageChanges);
  }

  client(n = 1, own: Partial<ClientIdentity> = {}) {
    const id = idOf(n);
    const identity: ClientIdentity = {
      client_id: "shop",
      client_instance_id: id,
      client_software_name: "apache-kafka-java",
      client_software_version: "4.3.1",
      client_source_address: "10.0.0.7",
      client_source_port: "50000",
      ...own,
    };
    const ask = () => this.telemetry.subscribe(id, identity);
    const subscribed = ask() ?? expect.fail("throttled");
    const request = { clientInstanceId: id, subscriptionId: subscribed.subscriptionId, terminating: false };
    const push = (metrics: Uint8Array, more: Partial<PushTelemetryRequest> = {}) =>
      this.telemetry.push({ ...request, compressionType: 0, metrics, ...more }, identity);
    return { id, subscribed, ask, push };
  }

  async pushed(): Promise<readonly string[]> {
    return (await pageOf(this.meter)).split("\n").filter((line) => /^kafka_client_(?!info)/.test(line));
  }

  async own(name: string): Promise<number | undefined> {
    return parseScrape(await pageOf(this.meter)).samples.find((one) => one.name === `kontiki_telemetry_${name}`)?.value;
  }
}

describe("subscriptions", () => {
  test("a client gets the metrics of all subscriptions that match it, at the shortest of their intervals", () => {
    const broker = new Broker(null);
    expect(broker.client(1).subscribed).toMatchObject({ metrics: [], intervalMs: 300_000 });
    broker.subscribe("java", { metrics: "b.,a.", "interval.ms": "600000", match: "client_software_name=.*-java" });
    broker.subscribe("shop", {
      metrics: "c.,a.",
      "interval.ms": "500",
      match: "client_id=shop.?, client_source_address = 10\\..*",
    });
    const asked = (n: number, own: Partial<ClientIdentity>) => {
      const { metrics, intervalMs } = broker.client(n, own).subscribed;
      return `${metrics.join()} ${intervalMs}`;
    };
    expect(asked(2, {})).toBe("a.,b.,c. 500");
    expect(asked(3, { client_id: "shop🛒" })).toBe("a.,b.,c. 500");
    expect(asked(4, { client_id: "my-shop" })).toBe("a.,b. 600000");
    expect(asked(5, { client_source_address: "110.0.0.7", client_software_name: "librdkafka" })).toBe(" 300000");
    broker.subscribe("all", { metrics: "*" });
    expect(asked(6, {})).toBe("* 500");
  });

  test("a pattern needs a known name and the syntax of RE2", () => {
    expect(["", "client_id=a=b", " client_source_port = \\d+ "].map(wrongMatch)).toEqual([null, null, null]);
    for (const wrong of ["shop", "client=shop", "client_id=", "client_id=(", "client_id=a,client_id=(?=a)"])
      expect(wrongMatch(wrong), wrong).toMatch(/^Illegal client matching pattern: /);
  });

  test("a change makes the affected clients fetch their subscription again, and removes their series", async () => {
    const broker = new Broker();
    const [shop, other] = [broker.client(1), broker.client(2, { client_id: "other" })];
    for (const client of [shop, other]) client.push(otlp([RATE]));
    broker.nowMs += 1_000;
    broker.subscribe("shop", { match: "client_id=shop", "interval.ms": "100" });
    expect([shop.push(otlp([RATE])), other.push(otlp([RATE]))]).toEqual(["UNKNOWN_SUBSCRIPTION_ID", "NONE"]);
    expect(await broker.pushed()).toEqual([expect.stringContaining('client_id="other"')]);
    expect(shop.ask()?.intervalMs).toBe(100);
  });

  test("a broker accepts a push from a client that got its subscription from another broker", () => {
    const { id, subscribed } = new Broker().client();
    const request = { clientInstanceId: id, subscriptionId: subscribed.subscriptionId, terminating: false };
    const identity = {
      client_id: "shop",
      client_instance_id: id,
      client_software_name: "",
      client_software_version: "",
      client_source_address: "",
      client_source_port: "",
    };
    const pushed = { ...request, compressionType: 0, metrics: otlp([RATE]) };
    expect(new Broker().telemetry.push(pushed, identity)).toBe("NONE");
  });
});

describe("pushes", () => {
  test("gauges and sums are exported per client, and unsubscribed metrics are not", async () => {
    const broker = new Broker({ metrics: "org.apache.kafka.producer.,own." });
    const { id, push } = broker.client();
    const metrics: Written[] = [
      RATE,
      { name: "org.apache.kafka.producer.record.send.total", kind: "total", points: [[2n ** 40n, [["topic", "a"]]]] },
      { name: "own.errors", kind: "total", points: [[3, [["node.id", -1]]]] },
      { name: "own.level", points: [[-5n], [NaN, [["of", "nothing"]]]] },
      { name: "own.latency", kind: "histogram", points: [[1]] },
      { name: "org.apache.kafka.consumer.poll.idle.ratio.avg", points: [[1]] },
    ];
    expect(push(otlp(metrics, [["group_id", "g"]]))).toBe("NONE");
    const client = `client_id="shop",client_instance_id="${id}"`;
    expect(await broker.pushed()).toEqual([
      `kafka_client_producer_record_send_rate{${client}} 1.5`,
      `kafka_client_producer_record_send_total{${client},topic="a"} ${2 ** 40}`,
      `kafka_client_own_errors_total{${client},node_id="-1"} 3`,
      `kafka_client_own_level{${client}} -5`,
    ]);
    const { types, samples } = parseScrape(await pageOf(broker.meter));
    expect([types.get("kafka_client_own_errors_total"), types.get("kafka_client_own_level")]).toEqual([
      "counter",
      "gauge",
    ]);
    expect(samples.find(({ name }) => name === "kafka_client_info")?.labels).toMatchObject({
      group_id: "g",
      client_software_version: "4.3.1",
    });
  });

  test("a push replaces the one before, and deltas are added up", async () => {
    const broker = new Broker();
    const { push } = broker.client();
    push(otlp([RATE, { name: "sent", kind: "delta", points: [[2]] }]));
    broker.nowMs += 1_000;
    push(otlp([{ name: "sent", kind: "delta", points: [[3]] }]));
    expect(await broker.pushed()).toEqual([expect.stringMatching(/^kafka_client_sent_total\S+ 5$/)]);
  });

  test.each([1, 2, 3, 4])("codec %i is read, up to telemetry.max.bytes", async (compressionType) => {
    const broker = new Broker();
    const push = (n: number, bytes: Uint8Array) => broker.client(n).push(bytes, { compressionType });
    const packed = (bytes: Uint8Array) => compress(codecName(compressionType), bytes);
    expect(push(1, packed(otlp([RATE])))).toBe("NONE");
    expect(push(2, packed(new Uint8Array(MAX_BYTES + 1)))).toBe("TELEMETRY_TOO_LARGE");
    expect(push(3, packed(otlp([RATE])).subarray(0, 20))).toBe("INVALID_RECORD");
    expect(await broker.pushed()).toHaveLength(1);
  });

  test("are rejected as in Kafka: early, too large, of an unknown codec, after the terminating push", async () => {
    const broker = new Broker();
    const { push, ask } = broker.client();
    const later = (...given: Parameters<typeof push>) => ((broker.nowMs += 1_000), push(...given));
    const bytes = otlp([RATE]);
    expect([ask(), push(bytes), push(bytes)]).toEqual([null, "NONE", "THROTTLING_QUOTA_EXCEEDED"]);
    expect(later(new Uint8Array(MAX_BYTES + 1))).toBe("TELEMETRY_TOO_LARGE");
    expect(later(bytes.subarray(0, -1))).toBe("INVALID_RECORD");
    expect(later(bytes, { compressionType: 9 })).toBe("UNSUPPORTED_COMPRESSION_TYPE");
    expect([ask() === null, push(bytes), push(bytes, { terminating: true })]).toEqual([false, "NONE", "NONE"]);
    expect(later(bytes)).toBe("INVALID_REQUEST");
    expect(await broker.own("refused_pushes_total")).toBe(5);
  });

  test("a push with too many elements is rejected before it is fully parsed", () => {
    const empty = (count: number) => Buffer.alloc(2 * count, Buffer.of(0x0a, 0));
    const broker = new Broker();
    expect([broker.client(1).push(empty(100_000)), broker.client(2).push(empty(100_001))]).toEqual([
      "NONE",
      "TELEMETRY_TOO_LARGE",
    ]);
  });

  test("a silent client's series are removed after three intervals, and a terminated client's after a minute", async () => {
    const broker = new Broker({ metrics: "*", "interval.ms": "30000" });
    broker.client(1).push(otlp([RATE]));
    broker.client(2).push(otlp([RATE]), { terminating: true });
    const counts = [];
    for (const nowMs of [59_000, 60_000, 89_000, 90_000]) {
      broker.nowMs = nowMs;
      counts.push((await broker.pushed()).length);
    }
    expect(counts).toEqual([2, 1, 1, 0]);
    expect([await broker.own("clients"), await broker.own("series")]).toEqual([0, 0]);
  });

  test("Prometheus can parse the metrics output, whatever names, labels and bytes a client sends", async () => {
    const draw = drawsFrom(714);
    const pieces = ["a", "a", ".", "_", "__", "-", "9", '"', "\\", "\n", "\r", "} 1\n# TYPE x", "é", "🛒", "\0", ""];
    const words = [...pieces, "client_id", "client.instance.id", "info", "total", "x".repeat(254)];
    const text = () => Array.from({ length: draw(3) }, () => words[draw(words.length)]).join("");
    const some = <T>(make: () => T) => Array.from({ length: draw(5) }, make);
    const attributes = () => some(() => [text(), text()] as const);
    const broker = new Broker();
    for (let n = 0; n < 400; n++) {
      const metrics = some((): Written => ({
        name: text(),
        kind: (["gauge", "total", "delta"] as const)[draw(3)] ?? "gauge",
        points: some(() => [[0, -1e300, 0.1, Infinity][draw(4)] ?? 0, attributes()]),
      }));
      const bytes = otlp(metrics, attributes());
      if (draw(3) === 0) bytes[draw(bytes.length)] = draw(256);
      expect(["NONE", "INVALID_RECORD"]).toContain(broker.client(n, { client_id: text() }).push(bytes));
    }
    const page = await pageOf(broker.meter);
    const label = String.raw`[a-zA-Z]\w*="(?:[^"\\\n]|\\["\\n])+"`;
    const sample = new RegExp(String.raw`^kafka_client_\w+\{${label}(,${label})*\} -?[\d.e+-]+$`);
    const lines = page.split("\n").filter((line) => !/^(# (HELP|TYPE) \w+ |kontiki_|$)/.test(line));
    expect(lines.length).toBeGreaterThan(500);
    for (const line of lines) expect(line).toMatch(sample);
    const { samples } = parseScrape(page.replaceAll("\r", "R")); // the parser rejects duplicate series
    expect(
      samples.filter(({ name, labels }) => name.startsWith("kafka_") && labels["client_instance_id"]?.length !== 22),
    ).toEqual([]);
  });
});

describe("limits", () => {
  test("one client cannot use the whole capacity; dropped series are counted, and logged once", async () => {
    const broker = new Broker();
    const names = Array.from({ length: CLIENT_LIMITS.names + 9 }, (_, i) => ({ ...RATE, name: `m${i}` }));
    const points = Array.from({ length: CLIENT_LIMITS.series + 9 }, (_, i) => [1, [["partition", i]]] as const);
    expect([broker.client(1).push(otlp(names)), broker.client(2).push(otlp([{ name: "m0", points }]))]).toEqual([
      "NONE",
      "NONE",
    ]);
    expect(await broker.own("series")).toBe(CLIENT_LIMITS.names + CLIENT_LIMITS.series);
    expect([await broker.own("dropped_series_total"), broker.warnings.length]).toEqual([20, 1]);
  });

  test.each([
    ["names", 2],
    ["series", 2],
    ["characters", 2 * 'kafka_client_a{n="1"}'.length],
  ] as const)("a broker enforces its %s, and frees capacity when a client is gone", async (limit, most) => {
    const meter = new HostMeter();
    const series = new PushedSeries(meter, { broker: { ...BROKER_LIMITS, [limit]: most }, client: CLIENT_LIMITS });
    const push = (n: number, name: string) =>
      series.replace(
        idOf(n),
        [["n", `${n}`]],
        [{ name, isCounter: false, isDelta: false, points: [{ attributes: [], value: n }] }],
      );
    expect([push(1, "a"), push(2, "b"), push(3, "c"), push(1, "a")]).toEqual([0, 0, 1, 0]);
    series.remove(idOf(2));
    expect(push(3, "c")).toBe(0);
    expect([...parseScrape(await pageOf(meter)).types.keys()]).toEqual(["kafka_client_a", "kafka_client_c"]);
  });

  test("series that are dropped count towards the work on one push", () => {
    const repeated = { attributes: [], value: 1 };
    const keptBehind = (repeats: number) => {
      const series = new PushedSeries(new HostMeter());
      const points = [
        ...Array<typeof repeated>(repeats).fill(repeated),
        { attributes: [["n", "2"] as const], value: 1 },
      ];
      series.replace(idOf(1), [], [{ name: "a", isCounter: false, isDelta: false, points }]);
      return series.count;
    };
    expect([keptBehind(CLIENT_LIMITS.series), keptBehind(2 * CLIENT_LIMITS.series)]).toEqual([2, 1]);
  });

  test("above the client limit, the longest idle client is evicted", async () => {
    const broker = new Broker();
    const [first, second] = [broker.client(-1), broker.client(-2)];
    for (const client of [second, first]) client.push(otlp([RATE]));
    for (let n = 1; n < INSTANCES_MAX; n++) broker.client(n);
    expect(await broker.own("clients")).toBe(INSTANCES_MAX);
    expect(await broker.pushed()).toEqual([expect.stringContaining(first.id)]);
  });
});
