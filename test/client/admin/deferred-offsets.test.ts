import { expect, test } from "vitest";
import { fetchOffsetsOfGroups } from "../../../src/client/admin/committed-offsets.js";
import { errorCode } from "../../../src/protocol/wire/errors.js";

type Coordinator = Parameters<typeof fetchOffsetsOfGroups>[0];

test.each([
  { fitting: 2, requests: 3, fetched: 5 },
  { fitting: 0, requests: 1, fetched: 0 },
])("deferred groups are requested again while responses make progress: %o", async ({ fitting, ...expected }) => {
  let requests = 0;
  const ask = (_request: unknown, _response: unknown, body: (version: number) => { groups: { groupId: string }[] }) => {
    requests++;
    const codeOf = (i: number) => errorCode(i < fitting ? "NONE" : "COORDINATOR_LOAD_IN_PROGRESS");
    return Promise.resolve({
      groups: body(8).groups.map(({ groupId }, i) => ({ groupId, topics: [], errorCode: codeOf(i) })),
    });
  };
  const coordinator = { ask, broker: { versions: { newest: () => 8 } } } as unknown as Coordinator;
  const found = await fetchOffsetsOfGroups(coordinator, ["a", "b", "c", "d", "e"]);
  expect({ requests, fetched: [...found.values()].filter(Array.isArray).length }).toEqual(expected);
});
