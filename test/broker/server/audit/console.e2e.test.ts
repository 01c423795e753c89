/** The audit events of a node's console, in both coordination modes. */
import { expect, onTestFinished, test } from "vitest";
import type { Preview } from "../../../../src/protocol/reports/console-change-forms.js";
import { Browser } from "../../../console/server/browser.js";
import { ProcessCluster } from "../../../e2e/cluster.js";

test.each(["raft", "zookeeper"] as const)(
  "with %s, audit events have each console user's browser address, despite shared connections",
  async (mode) => {
    const settings = { "kontiki.console.listener": "127.0.0.1:0", "kontiki.console.url": "http://localhost" };
    const cluster = await ProcessCluster.start(1, settings, mode);
    onTestFinished(() => cluster.close());
    const lines = () => cluster.nodes.get(1)?.lines ?? [];
    const url = /"url":"(http:[^"]+)"/.exec(lines().join())?.[1] ?? "";
    for (const [name, address] of Object.entries({ a: "192.0.2.1", b: "2001:db8:1:2:3:4:5:6" })) {
      const browser = new Browser(url, { headers: { "x-forwarded-for": address } });
      const form = { name, partitions: "1", replicas: "1", settings: "" };
      const { plan } = (await browser.post("/api/preview-create-topic", form)).json as Preview;
      expect(await browser.post("/api/create-topic", { ...form, plan })).toMatchObject({ status: 200 });
      await expect
        .poll(() => lines().flatMap((line) => (line.includes(`"topic:${name}"`) ? [JSON.parse(line) as object] : [])))
        .toMatchObject([{ event: "audit", host: "127.0.0.1", browser: address, client: "kontiki-console" }]);
      expect((await browser.get(`/api/topic?name=${name}`)).json).toMatchObject({
        lastChange: { text: `User:ANONYMOUS changed the topic from ${address} in the console (CreateTopics)` },
      });
    }
  },
);
