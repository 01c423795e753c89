/** The features reported to clients, which use them to choose protocols. */
import { expect, test } from "vitest";
import { finalizedFeatures, supportedFeatures } from "../../../src/broker/server/api-versions-extra-fields.js";

const levels = (featureLevel: number) =>
  Object.fromEntries(finalizedFeatures(featureLevel).map((one) => [one.name, one.maxVersionLevel]));

test("the newer group and transaction protocols are disabled below cluster level 2", () => {
  expect(levels(1)).toEqual({
    "eligible.leader.replicas.version": 1,
    "kraft.version": 1,
    "metadata.version": 30,
  });
  expect(levels(2)).toEqual({ ...levels(1), "group.version": 1, "transaction.version": 2 });
});

test("share groups, dead letters and streams groups are enabled from level 4", () => {
  expect(levels(3)).toEqual(levels(2));
  expect(levels(4)).toEqual({ ...levels(2), "share.version": 2, "streams.version": 1 });
});

test("a minimum version of 0 is not reported to clients that cannot parse it", () => {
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
