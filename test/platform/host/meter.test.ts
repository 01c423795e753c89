import { expect, test } from "vitest";
import { HostMeter } from "../../../src/platform/host/metrics/host-meter.js";
import { prometheusText } from "../../../src/platform/host/metrics/prometheus.js";
import { labelText, SampleList, samples } from "../../../src/platform/world/metrics-interface.js";

const textOf = async (...meters: readonly HostMeter[]) =>
  Buffer.concat(await prometheusText(await Promise.all(meters.map((meter) => meter.scrape())))).toString();

test("a scrape merges the metrics of several roles, and lists each metric in one place", async () => {
  const [broker, controller] = [new HostMeter({ role: "broker" }), new HostMeter({ role: "controller" })];
  broker.observe("kontiki_syncs_total", "Syncs", () => 12);
  broker.observe("kontiki_bytes", "Bytes", () =>
    samples([
      [{ topic: 'a"b\\c' }, 1.5],
      [{ topic: "t" }, 2],
    ]),
  );
  broker.observe("kontiki_none", "Nothing now", () => null);
  broker.observe("kontiki_killed_count", "Killed", () => Promise.resolve(3), { listener: "L" }, "counter");
  controller.observe("kontiki_term", "Term", () => 7);
  controller.observe("kontiki_syncs_total", "Syncs", () => 3);
  controller.observe("kontiki_broken", "Broken", () => {
    throw new Error("a reader that fails");
  });
  expect((await textOf(broker, controller)).split("\n")).toEqual([
    "# HELP kontiki_syncs_total Syncs",
    "# TYPE kontiki_syncs_total counter",
    'kontiki_syncs_total{role="broker"} 12',
    'kontiki_syncs_total{role="controller"} 3',
    "# HELP kontiki_bytes Bytes",
    "# TYPE kontiki_bytes gauge",
    'kontiki_bytes{topic="a\\"b\\\\c"} 1.5',
    'kontiki_bytes{topic="t"} 2',
    "# HELP kontiki_killed_count Killed",
    "# TYPE kontiki_killed_count counter",
    'kontiki_killed_count{role="broker",listener="L"} 3',
    "# HELP kontiki_term Term",
    "# TYPE kontiki_term gauge",
    'kontiki_term{role="controller"} 7',
    "# HELP kontiki_broken Broken",
    "# TYPE kontiki_broken gauge",
    'kontiki_broken{role="controller"} NaN',
    "",
  ]);
});

test("values are read at scrape time, and the last observer of a name and its labels wins", async () => {
  const meter = new HostMeter();
  let value = 1;
  meter.observe("k_seen", "help", () => value, { a: "1" });
  meter.observe("k_seen", "help", () => 100 + value, { a: "1" });
  value = 2;
  expect(await meter.scrape()).toMatchObject([{ labels: ['{a="1"}'], values: [102] }]);
  expect(() => meter.observe("k_seen", "help", () => 0, {}, "counter")).toThrow();
  expect(() => meter.observe("not a name", "help", () => 0)).toThrow();
});

test("metrics from the same traversal share it, and each scrape traverses again", async () => {
  const meter = new HostMeter();
  let walks = 0;
  const walk = () => ++walks;
  meter.observe("k_one", "help", (scrape) => scrape.share(walk));
  meter.observe("k_two", "help", (scrape) => scrape.share(walk));
  for (const walked of [1, 2]) expect((await meter.scrape()).map(({ values }) => values)).toEqual([[walked], [walked]]);
});

test("a scrape of thousands of lines yields to other work", async () => {
  const meter = new HostMeter();
  meter.observe("k_many", "help", async (scrape) => {
    const list = new SampleList();
    for (let i = 0; i < 200_000; i++) {
      list.add(labelText({ topic: `t${i}`, partition: i }), i);
      await scrape.pause();
    }
    return list;
  });
  let turns = 0;
  let ended = false;
  const count = () => void (ended || (turns++, setImmediate(count)));
  count();
  const snapshot = await meter.scrape();
  const read = turns;
  await prometheusText([snapshot]);
  ended = true;
  expect(read).toBeGreaterThan(10);
  expect(turns - read).toBeGreaterThan(10);
});
