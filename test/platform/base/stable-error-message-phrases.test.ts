/** The expected values are copied from released builds. Do not update them to follow a change in the source. */
import { expect, test } from "vitest";
import * as phrases from "../../../src/platform/base/stable-error-message-phrases.js";

const { topicNotCreated, ...constants } = phrases;

test("the phrases that released builds match on are unchanged", () => {
  expect(constants).toEqual({
    QUORUM_PREFIX: "the metadata quorum ",
    NO_CLUSTER_PREFIX: "there is no cluster ",
    NO_CLUSTER_YET: "there is no cluster yet",
    WAITING_FOR: "waiting for",
    DISK_UNRESPONSIVE: "its disk has not responded",
    ZOOKEEPER: "ZooKeeper",
    THIS_IS_BROKER: "this is broker",
    NOT_DYNAMIC: "Cannot update these configs dynamically",
    PER_BROKER_ONLY: "at default cluster level",
    UNKNOWN_SETTING: /unknown|no such|dropped/i,
    LOGGED_IN: "logged in",
    NO_SCHEMA_ID: "does not start with a schema id",
    RENEW_SETTING: "share.renew.acknowledge.enable",
    SHARE_COORDINATOR_FULL:
      "The share coordinator has no memory for more share partitions: delete unused share groups.",
    SCHEMA_CONTEXT: /\bcontexts?\b/i,
    COMMITTED_OFFSETS: "committed offsets",
    OFFSETS_TOPIC_NOT_CREATED: /^The topic of committed offsets cannot be created: (.*)\.$/,
  });
});

test("a released command extracts the reason why the offsets topic cannot be created", () => {
  const message = topicNotCreated(phrases.COMMITTED_OFFSETS, "too few brokers");
  expect(phrases.OFFSETS_TOPIC_NOT_CREATED.exec(message)?.[1]).toBe("too few brokers");
});
