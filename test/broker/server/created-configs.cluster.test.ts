/** The settings in a CreateTopics response. */
import { expect, test } from "vitest";
import { CreateTopicsRequest, CreateTopicsResponse } from "../../../src/protocol/wire/messages/19-create-topics.js";
import {
  DescribeConfigsRequest,
  DescribeConfigsResponse,
} from "../../../src/protocol/wire/messages/32-describe-configs.js";
import { cluster } from "../../testing/kit/stage.js";
import { withClient } from "./client.js";

test("CreateTopics reports the same values and sources as DescribeConfigs", async () => {
  const kafka = await cluster({ nodes: 1, settings: { "log.retention.hours": "72" } });
  await withClient(kafka, async (client) => {
    for (const configs of [[], [{ name: "segment.ms", value: "3600000" }]]) {
      const name = `with-${configs.length}`;
      const topics = [{ name, numPartitions: 1, replicationFactor: 1, configs }];
      const created = await client.ask(CreateTopicsRequest, CreateTopicsResponse, { topics, timeoutMs: 10_000 });
      const resources = [{ resourceType: 2, resourceName: name, configurationKeys: null }];
      const described = await client.ask(DescribeConfigsRequest, DescribeConfigsResponse, { resources });
      const [actual, expected] = [created.topics[0], described.results[0]].map((one) =>
        one?.configs?.flatMap(({ name, value, configSource }) =>
          value === null ? [] : `${name}=${value} ${configSource}`,
        ),
      );
      expect(actual).toContain("retention.ms=259200000 4");
      expect(actual).toEqual(expected);
    }
  });
});
