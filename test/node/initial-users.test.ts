import { randomBytes } from "node:crypto";
import { expect, test } from "vitest";
import { userAlterations } from "../../src/node/container-image/initial-users.js";
import type { SecurityAlteration } from "../../src/controller/coordination/admin-command-types.js";
import { decideSecurity } from "../../src/controller/coordination/decide/security.js";
import { ClusterImage } from "../../src/controller/metadata/image-implementation.js";
import { replay } from "../../src/controller/metadata/replay.js";
import { SCRAM_MECHANISMS } from "../../src/protocol/security/scram.js";

function altered(image: ClusterImage, alterations: readonly SecurityAlteration[]): ClusterImage {
  return replay(image, decideSecurity(image, alterations).records, image.position + 1n);
}

function started(image: ClusterImage, password: string): ClusterImage {
  const users = SCRAM_MECHANISMS.map((mechanism) => ({ name: "shop", password, mechanism }));
  return altered(image, userAlterations(image, users, { bytes: randomBytes }));
}

const administered = (image: ClusterImage, value: string | null) =>
  altered(image, [{ type: "user", name: "shop", changes: SCRAM_MECHANISMS.map((name) => ({ name, value })) }]);
const kept = (image: ClusterImage) => Object.fromEntries(image.config("user", "shop"));

test("a restart neither brings back a removed user nor undoes a changed password", () => {
  const first = started(ClusterImage.empty, "one");
  expect(Object.keys(kept(first))).toEqual(SCRAM_MECHANISMS);
  expect(kept(started(first, "one"))).toEqual(kept(first));
  expect(kept(started(administered(first, null), "one"))).toEqual({});
  expect(Object.values(kept(started(administered(first, "other"), "one")))).toEqual(["other", "other"]);
});

test("a changed initial password in the environment is applied once, not at every start", () => {
  const first = started(ClusterImage.empty, "one");
  const second = started(first, "two");
  for (const mechanism of SCRAM_MECHANISMS) expect(kept(second)[mechanism]).not.toBe(kept(first)[mechanism]);
  expect(kept(started(administered(second, null), "two"))).toEqual({});
});

test("an existing user keeps its password, and a user that has only a quota gets the initial password", () => {
  const before = started(administered(ClusterImage.empty, "other"), "one");
  expect(Object.values(kept(before))).toEqual(["other", "other"]);
  expect(kept(started(administered(before, null), "one"))).toEqual({});
  const quota = { type: "user", name: "shop", changes: [{ name: "producer_byte_rate", value: "1" }] } as const;
  expect(Object.keys(kept(started(altered(ClusterImage.empty, [quota]), "one")))).toHaveLength(3);
});
