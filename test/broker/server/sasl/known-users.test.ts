/** Which users PLAIN accepts, and the warnings for listeners that accept no users or more users than intended. */
import { expect, test } from "vitest";
import { notesOnUsers, STORED, takesStored } from "../../../../src/broker/server/sasl/authenticator.js";

const NAMED = new Map([["alice", "secret"]]);
const NOBODY = new Map<string, string>();
const NONE = null;

/** @param mark the value that a new cluster stores; omitted for a cluster that an earlier build bootstrapped */
function cluster({ mark, users = [] }: { mark?: string; users?: readonly string[] }) {
  const first = new Map(mark === undefined ? [] : [[STORED, mark]]);
  return {
    config: (type: string) => (type === "broker" ? first : new Map([["SCRAM-SHA-512", "..."]])),
    configured: (type: string) => (type === "user" ? users : []),
  };
}

test.each([
  ["a new cluster", NAMED, null, { mark: "false" }, false],
  ["a cluster of an earlier build", NAMED, null, {}, true],
  ["a cluster of an earlier build that has disabled it", NAMED, "false", {}, false],
  ["a new cluster that has enabled it", NAMED, "true", { mark: "false" }, true],
  ["a JAAS configuration that has become missing or invalid", NOBODY, null, { mark: "false" }, false],
  ["no JAAS configuration", NONE, null, { mark: "false" }, true],
] as const)(
  "whether SCRAM users can authenticate with PLAIN depends on the settings and cluster origin: %s",
  (_, plainUsers, given, image, taken) => {
    expect(takesStored(plainUsers, given, cluster(image))).toBe(taken);
  },
);

test("an upgraded cluster warns about users who can authenticate in a way that Kafka does not allow", () => {
  const serving = { plainUsers: NAMED, administrator: null, mechanisms: ["PLAIN"] as const };
  expect(notesOnUsers(serving, null, cluster({ users: ["bob"] }))).toEqual([
    expect.stringContaining(`${STORED}=false`),
  ]);
  expect(notesOnUsers(serving, "true", cluster({ users: ["bob"] }))).toEqual([]);
  expect(notesOnUsers(serving, null, cluster({ users: [] }))).toEqual([]);
  expect(notesOnUsers(serving, null, cluster({ users: ["bob"], mark: "false" }))).toEqual([]);
});

test("only a listener without any user causes a warning", () => {
  const serving = { plainUsers: NONE, administrator: null, mechanisms: ["PLAIN"] as const };
  expect(notesOnUsers(serving, null, cluster({}))).toEqual([
    expect.stringContaining("no client can authenticate, because no users exist"),
  ]);
  expect(notesOnUsers(serving, null, cluster({ users: ["bob"] }))).toEqual([]);
  expect(notesOnUsers({ ...serving, plainUsers: NOBODY }, null, cluster({ users: ["bob"], mark: "false" }))).toEqual([
    // a user stored in the cluster metadata could not authenticate either
    expect.stringContaining("the JAAS configuration has no users"),
  ]);
  expect(notesOnUsers({ ...serving, administrator: { name: "root", password: "x" } }, null, cluster({}))).toEqual([]);
});
