/** How `kontiki zookeeper` parses the list of ensemble members. */
import { expect, test } from "vitest";
import { ensembleOf } from "../../../src/cli/commands/zookeeper.js";

test("the quorum uses the port that is not the client port, in either order", () => {
  const members = [
    { id: 1, host: "a", quorumPort: 2888 },
    { id: 2, host: "::1", quorumPort: 2889 },
  ];
  expect(ensembleOf({ id: 1, port: 2181, ensemble: "1@a:2181:2888,2@[::1]:2182:2889" })).toEqual(members);
  expect(ensembleOf({ id: 2, port: 2182, ensemble: "1@a:2888:2181, 2@[::1]:2889:2182" })).toEqual(members);
  expect(ensembleOf({ id: 1, port: 2181 })).toEqual([]);
});

test.each([
  ["1@a:2181", "1@a:2181 must have the form id@host:clientPort:quorumPort"],
  ["a:2181:2888", "a:2181:2888 must have the form id@host"],
  ["1@a:2181:2888,1@b:2181:2888", "duplicate server id"],
  ["2@a:2181:2888", "does not list server 1"],
  ["1@a:2182:2888", "one of them must match --port 2181"],
])("%s is rejected", (ensemble, message) => {
  expect(() => ensembleOf({ id: 1, port: 2181, ensemble })).toThrow(message);
});
