/** Which features clients are told of: by them they pick the protocols that they use. */
import { expect, test } from "vitest";
import { finalizedFeatures, supportedFeatures } from "../../../src/broker/server/api-versions-extra-fields.js";

const levels = (featureLevel: number) =>
  Object.fromEntries(finalizedFeatures(featureLevel).map((one) => [one.name, one.maxVersionLevel]));

test("groups and transactions of the newer protocols are off until the cluster has risen to level 2", () => {
  expect(levels(1)).toEqual({
    "eligible.leader.replicas.version": 1,
    "kraft.version": 1,
    "metadata.version": 30,
  });
  expect(levels(2)).toEqual({ ...levels(1), "group.version": 1, "transaction.version": 2 });
});

test("share groups, with dead letters, and streams groups are on from level 4", () => {
  expect(levels(3)).toEqual(levels(2));
  expect(levels(4)).toEqual({ ...levels(2), "share.version": 2, "streams.version": 1 });
});

test("clients that cannot read a minimum of 0 are not shown it", () => {
  const ranges = (version: number) =>
    supportedFeatures(version).map((one) => [one.name, one.minVersion, one.maxVersion]);
  expect(ranges(3).filter(([, min]) => min === 0)).toEqual([]);
  expect(ranges(4)).toEqual(
    expect.arrayContaining([
      ["group.version", 0, 1],
      ["transaction.version", 0, 2],
    ]),
  );
});
