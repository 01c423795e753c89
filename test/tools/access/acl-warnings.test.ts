/** The warnings of the console before a change of ACLs. */
import { expect, test } from "vitest";
import { rulesOf, type RuleWords } from "../../../src/tools/access/acl-options.js";
import { type AclChange, aclWarnings } from "../../../src/tools/access/acl-warnings.js";

const onCluster = (words: RuleWords) => rulesOf({ cluster: true, operation: ["alter"], ...words });
const own = onCluster({ allow: ["ann"] });
const reading = (words: RuleWords) => rulesOf({ topic: ["t"], operation: ["read"], ...words });
const closed = { superUsers: new Set<string>(), allowsUnruled: false };
const open = { ...closed, allowsUnruled: true };
const warnings = (change: Partial<AclChange>) =>
  aclWarnings({ user: "ann", before: own, added: [], removed: [], settings: closed, ...change });

test.each<[string, Partial<AclChange>, boolean]>([
  ["removing one's right to alter", { removed: own }, true],
  ["the same, where all users have it", { before: [...own, ...onCluster({ allow: ["*"] })], removed: own }, false],
  ["the same, for a super user", { removed: own, settings: { ...closed, superUsers: new Set(["User:ann"]) } }, false],
  ["the same, where no ACL means access", { removed: own, settings: open }, false],
  ["denying it to all", { added: onCluster({ deny: ["*"] }) }, true],
  ["denying it to another", { added: onCluster({ deny: ["bob"] }) }, false],
  ["the cluster's first ACL, for another", { before: [], added: onCluster({ allow: ["bob"] }), settings: open }, true],
  ["the same, with unknown settings", { before: [], added: onCluster({ allow: ["bob"] }), settings: null }, true],
  ["denying oneself a topic from an address", { added: reading({ deny: ["ann"], host: ["10.0.0.5"] }) }, true],
  ["allowing oneself a topic from an address", { added: reading({ allow: ["ann"], host: ["10.0.0.5"] }) }, false],
])("an ACL change (%s) is flagged only if it could lock out the user who makes it", (_, change, locksOut) => {
  expect(warnings(change).locksOut).toBe(locksOut);
});

test("if no ACL means open access, adding a resource's first ACL or removing its last gives a warning", () => {
  const rules = reading({ allow: ["bob"] });
  expect(warnings({ added: rules }).notes).toEqual([]);
  expect(warnings({ added: rules, settings: open }).notes).toEqual([
    "Adding the first ACL for topic t revokes the default access that all users have now.",
  ]);
  expect(warnings({ before: [...own, ...rules], removed: rules, settings: open }).notes).toEqual([
    "Without an ACL for topic t, all users have access.",
  ]);
});
