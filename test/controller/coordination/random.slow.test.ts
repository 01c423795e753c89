/**
 * Every sequence of commands preserves the metadata invariants (docs/concepts/guarantees.md), both within each image
 * and between consecutive images.
 */
import { expect, test } from "vitest";
import { changesBetween, ChangeLog } from "../../../src/controller/metadata/change-log.js";
import { checkImage } from "../../../src/controller/metadata/image-invariants.js";
import { ClusterImage } from "../../../src/controller/metadata/image-implementation.js";
import { replicationFactor } from "../../../src/controller/metadata/image-interfaces.js";
import { decodeBatch, encodeBatch } from "../../../src/controller/metadata/records.js";
import { replay } from "../../../src/controller/metadata/replay.js";
import { snapshotBlocks, SnapshotLoader } from "../../../src/controller/metadata/snapshot.js";
import { effectiveMinIsr } from "../../../src/controller/metadata/topic-settings.js";
import { RandomRun } from "./random-run.js";

const STEPS = 150;

class Run extends RandomRun {
  checkStep(before: ClusterImage): void {
    checkImage(this.image);
    if (!this.unclean) expect(this.image.uncleanElections).toBe(before.uncleanElections);
    for (const broker of this.image.brokers())
      expect(broker.epoch).toBeGreaterThanOrEqual(before.broker(broker.id)?.epoch ?? 0n);
    for (const topic of this.image.topics()) {
      const old = before.topicById(topic.id);
      if (old === null || old === topic) continue;
      for (let i = 0; i < old.partitionCount; i++) {
        const [was, is] = [old.existing(i), topic.existing(i)];
        const where = `${topic.name}-${i}`;
        if (was.partitionEpoch === is.partitionEpoch) {
          expect(is, where).toEqual(was);
          continue;
        }
        // each change increments the partition epoch
        expect(is.partitionEpoch, where).toBe(was.partitionEpoch + changesIn(this, topic.id, i));
        if (is.replicas.join() !== was.replicas.join()) expect(is.leaderEpoch, where).toBeGreaterThan(was.leaderEpoch);
        // each leader epoch has only one leader
        if (is.leader !== was.leader) expect(is.leaderEpoch, where).toBeGreaterThan(was.leaderEpoch);
        if (is.leader !== null && is.leader !== was.leader && !this.unclean) {
          const leaves =
            is.removing.length < was.removing.length || (was.leader !== null && before.broker(was.leader)?.stopping);
          // the departing leader proposed this ISR, so its members have all committed records
          const joined = leaves === true ? is.isr : [];
          expect([...was.isr, ...was.elr, ...joined], where).toContain(is.leader);
        }
        const min = effectiveMinIsr(this.image, topic.name, replicationFactor(is), this.context.defaults);
        const eligible = (p: typeof is): number => p.isr.length + p.elr.length;
        if (!this.lossy && !this.unclean && eligible(was) >= min)
          expect(eligible(is), where).toBeGreaterThanOrEqual(min); // enough replicas have all committed records
      }
    }
  }
}

/** How many changes the last batch holds for the partition. */
function changesIn(run: Run, topicId: string, index: number): number {
  return (run.log.at(-1) ?? []).filter(
    (record) =>
      (record.kind === "partitions-changed" || record.kind === "partitions-reassigned") &&
      record.topicId === topicId &&
      record.rows.some((row) => row.index === index),
  ).length;
}

function bytesOf(image: ClusterImage): Buffer {
  return Buffer.concat([...snapshotBlocks(image)]);
}

test.each(Array.from({ length: 45 }, (_, i) => i + 1))("commands in any order keep the invariants, seed %i", (seed) => {
  const run = new Run({ "min.insync.replicas": String(1 + (seed % 3)) });
  run.draws = seed * 7919;
  run.reportsDisks = seed > 30;
  const start = run.image;
  for (let i = 0; i < STEPS; i++) {
    const before = run.image;
    const bytes = i % 10 === 0 ? bytesOf(before) : null;
    run.step();
    run.checkStep(before);
    if (bytes !== null) expect(bytesOf(before).equals(bytes)).toBe(true); // an existing image never changes
  }

  // The same log yields the same image, whether it is replayed directly or through a snapshot.
  let other = start;
  const changes = new ChangeLog();
  for (const batch of run.log) other = replay(other, decodeBatch(encodeBatch(batch)), other.position + 1n, changes);
  expect(bytesOf(other).equals(bytesOf(run.image))).toBe(true);
  const loader = new SnapshotLoader();
  for (const block of snapshotBlocks(run.image)) loader.add(block);
  const loaded = loader.finish();
  expect(bytesOf(loaded).equals(bytesOf(run.image))).toBe(true);
  checkImage(loaded);

  // The changes collected during replay include all changes found by comparing the images.
  const found = changesBetween(start, loaded);
  expect([...found.topicsCreated].every((id) => changes.topicsCreated.has(id))).toBe(true);
  for (const [id, indexes] of found.partitions)
    for (const index of indexes) expect(changes.partitions.get(id)?.has(index)).toBe(true);
});
