/**
 * One settings file for all pods of a StatefulSet: per-pod values are substituted, and the voters are derived from
 * ordinals.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { nodeId } from "../../src/platform/base/branded-id-types.js";
import { nodeConfig } from "../../src/node/config.js";
import { checkSettings, loadSettings } from "../../src/node/load-settings.js";

const folder = mkdtempSync(join(tmpdir(), "kontiki-pods-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const SHARED = `node.id={ordinal+100}
process.roles=broker
controller.listener.names=CONTROLLER
kontiki.quorum.address=log-{id}.log.shop.svc.cluster.local:9093
kontiki.quorum.size=3
listeners=PLAINTEXT://:9092,EXTERNAL://:9094
advertised.listeners=PLAINTEXT://{pod}.log.shop.svc.cluster.local:9092,EXTERNAL://{hostIP}:{ordinal+31090}
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,EXTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT
broker.rack={zone}
log.dirs=/data
`;
const POD = { POD_NAME: "log-brokers-12", HOST_IP: "fd00::7", ZONE: "eu-1a" };

let files = 0;
const save = (text: string) => {
  const file = join(folder, `${files++}.properties`);
  writeFileSync(file, text);
  return file;
};
const node = (texts: readonly string[], environment: Readonly<Record<string, string>> = POD) =>
  nodeConfig(loadSettings(texts.map(save), environment).settings, "box");
const changed = (name: string, value: string) =>
  SHARED.replace(new RegExp(`^${name.replaceAll(".", "\\.")}=.*$`, "m"), `${name}=${value}`);

describe("what differs between the pods of a set", () => {
  test("is filled in from the pod's name, its host and its zone", () => {
    const config = node([SHARED]);
    expect(config).toMatchObject({ nodeId: 112, rack: "eu-1a" });
    expect(config.listeners.map((one) => one.advertised)).toMatchObject([
      { host: "log-brokers-12.log.shop.svc.cluster.local", port: 9092 },
      { host: "fd00::7", port: 31102 },
    ]);
    expect(node([changed("broker.rack", "rack-{id}")]).rack).toBe("rack-112");
    expect(node([SHARED], { ...POD, ZONE: "" }).rack).toBeNull();
  });

  test.each([
    ["", null, "does not know its zone"],
    ["kontiki.min.racks=1", null, "does not know its zone"],
    ["kontiki.min.racks=3", "no-zone-[fd00::7]", "address replaces the zone"],
    ["kontiki.min.racks=3\nbroker.rack=eu-{zone}", "eu-no-zone-[fd00::7]", "address replaces the zone"],
  ])("a pod without a zone label and with %j has rack %s, and a warning", (more, rack, warning) => {
    const { settings, warnings } = loadSettings([SHARED, more].map(save), { ...POD, ZONE: "" });
    expect(nodeConfig(settings, "box").rack).toBe(rack);
    expect(warnings).toEqual([expect.stringContaining(warning)]);
    expect(loadSettings([SHARED, more].map(save), POD).warnings).toEqual([]);
  });

  test.each([
    [
      "advertised.listeners",
      "PLAINTEXT://{podIp}:9092",
      "{podIp} is unknown; valid placeholders are {id}, {pod}, {ordinal}, {hostIP}, {podIP}, {zone}",
    ],
    [
      "advertised.listeners",
      "PLAINTEXT://{podIP}:9092",
      "{podIP} is replaced by the variable POD_IP, which is not set",
    ],
    ["node.id", "{pod+1}", "pod is log-brokers-12, which is not a number"],
    ["node.id", "{id}", "{id} is unknown"],
  ])("%s=%s is rejected with the reason", (name, value, wrong) => {
    expect(() => node([changed(name, value)])).toThrow(`${name}: `);
    expect(() => node([changed(name, value)])).toThrow(wrong);
  });

  test("a pod without a number at its end cannot be numbered", () => {
    expect(() => node([SHARED], { ...POD, POD_NAME: "log-x7f2k" })).toThrow(
      "node.id: {ordinal+100} is replaced by the number at the end of POD_NAME, but log-x7f2k does not end in a number",
    );
  });
});

describe("a quorum defined by its size", () => {
  test("has nodes 0 to size - 1 as voters, and derives any other node's address in the same way", () => {
    const config = node([SHARED, "kontiki.quorum.size=1\n"]);
    expect(config.voters).toEqual([{ id: 0, host: "log-0.log.shop.svc.cluster.local", port: 9093 }]);
    expect(config.controllerAt(nodeId(4))).toEqual({ host: "log-4.log.shop.svc.cluster.local", port: 9093 });
  });

  test("lets a controller outside the quorum start, since the quorum may shrink before its nodes stop", () => {
    const text = changed("node.id", "{ordinal}")
      .replace("process.roles=broker", "process.roles=broker,controller")
      .replace("listeners=PLAINTEXT://:9092,", "listeners=CONTROLLER://:9093,PLAINTEXT://:9092,");
    expect(node([text], { ...POD, POD_NAME: "log-4" })).toMatchObject({
      nodeId: 4,
      mayBootstrap: true,
      voters: [{ id: 0 }, { id: 1 }, { id: 2 }],
    });
    expect(node([text, "kontiki.quorum.found=false"], { ...POD, POD_NAME: "log-0" }).mayBootstrap).toBe(false);
  });

  test("is rejected if it is only partly configured, or combined with controller.quorum.voters", () => {
    expect(() => node([changed("kontiki.quorum.address", "log-0:9093")])).toThrow("must be set together");
    expect(() => node([SHARED, "controller.quorum.voters=0@a:9093"])).toThrow("are mutually exclusive");
    expect(() => node([changed("node.id", "1")])).toThrow(
      "node 1 is one of the voters but process.roles does not include controller",
    );
  });
});

test("settings that would prevent startup are reported by a check in advance", () => {
  const rest = "kontiki.quorum.size=3\n";
  expect(() => checkSettings(SHARED + rest)).not.toThrow();
  expect(() => checkSettings(`${SHARED}log.retention.hour=24\n`)).toThrow("did you mean log.retention.hours?");
  expect(() => checkSettings(`${SHARED}${rest}log.retention.hours=abc\n`)).toThrow("log.retention.hours=abc: ");
});
