/** Invariants of groups that use the consumer protocol. */
import { assert } from "../../../../src/platform/base/assert.js";
import type { ConsumerGroup } from "../../../../src/broker/groups/consumer/group.js";

/** Checks invariants that hold between any two events. Visits every partition. */
export function checkConsumerGroup(group: ConsumerGroup): void {
  const says = (what: string) => `group ${group.id}: ${what}`;
  assert(group.targetEpoch <= group.epoch, says("targets are computed for a past or current epoch"));
  let held = 0;
  for (const [id, member] of group.members) {
    const { current, profile } = member;
    assert(current.epoch <= group.epoch, says("a member's epoch is at most the group's"));
    assert(
      (current.state === "unrevoked") === current.revoking.size > 0,
      says("a member with partitions to revoke is unrevoked"),
    );
    if (profile.instanceId !== null)
      assert(group.instances.get(profile.instanceId) === id, says("an instance id belongs to its member"));
    for (const partitions of [current.assigned, current.revoking])
      for (const [topicId, topic] of partitions) {
        held += topic.partitions.length;
        for (const partition of topic.partitions)
          assert(group.owners.get(topicId)?.get(partition) === id, says("a partition has one owner"));
      }
  }
  let owned = 0;
  for (const partitions of group.owners.values()) owned += partitions.size;
  assert(owned === held, says("owners match the assignments of members"));
}
