import { expect, test } from "vitest";
import { LongList } from "../../../src/protocol/wire/long-list.js";
import { ListGroupsResponse } from "../../../src/protocol/wire/messages/16-list-groups.js";

test.each([0, 5_000, 5_001, 6_144])("a list of %i items has the same bytes as an array, in every version", (length) => {
  const groups = Array.from({ length }, (_, i) => ({ groupId: `g${i}`, groupState: "Empty", groupType: "classic" }));
  for (let version = 0; version <= 5; version++) {
    const list = new LongList<(typeof groups)[number]>(ListGroupsResponse, "groups", version);
    for (const group of groups) list.push(group);
    const value = list.finish();
    expect(value).toHaveLength(length > 5_000 ? 0 : length);
    const bytes = ListGroupsResponse.toBytes({ groups: value }, version);
    expect(Buffer.compare(bytes, ListGroupsResponse.toBytes({ groups }, version))).toBe(0);
  }
});
