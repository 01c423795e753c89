import { expect, test } from "vitest";
import { NO_UUID, nodeId } from "../../../../src/platform/base/branded-id-types.js";
import type { PartitionImage } from "../../../../src/controller/metadata/image-interfaces.js";
import { isLastCopy, nextStep } from "../../../../src/broker/replication/disks/offline-replicas.js";

const SELF = nodeId(1);
const OFFLINE = { topicId: NO_UUID, partition: 0, paths: ["/b"], replacement: null, reportedIn: null };

/** One replica, which is not eligible; only these fields are read. */
const alone = (lastKnownElr: readonly number[]) =>
  ({ replicas: [SELF], leader: null, isr: [], elr: [], lastKnownElr }) as unknown as PartitionImage;

test("a sole replica is recreated after its loss is accepted, and not because a registration reported its disk lost", () => {
  const [givenUp, lost] = [alone([]), alone([1])];
  expect([nextStep(OFFLINE, givenUp, SELF, 5n), isLastCopy(givenUp, SELF)]).toEqual(["report-lost", false]);
  expect([nextStep(OFFLINE, lost, SELF, 5n), isLastCopy(lost, SELF)]).toEqual(["wait", true]);
  expect(nextStep({ ...OFFLINE, paths: [], replacement: "/b" }, lost, SELF, 5n)).toBe("wait");
});
