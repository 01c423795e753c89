/** Seeded random sequences of the commands that brokers and administrators can send. */
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import { decideConfigs } from "../../../src/controller/coordination/decide/configs.js";
import { decideElections, rebalanceRecords } from "../../../src/controller/coordination/decide/elections.js";
import { decideIsr } from "../../../src/controller/coordination/decide/isr.js";
import { decideReassignments } from "../../../src/controller/coordination/decide/reassign.js";
import { decideConditions } from "../../../src/controller/coordination/decide/replica-disk-conditions.js";
import {
  decideCreatePartitions,
  decideCreateTopics,
  decideDeleteTopics,
} from "../../../src/controller/coordination/decide/topics.js";
import type { MetadataRecord } from "../../../src/controller/metadata/records.js";
import { directory, Model } from "./model.js";

const BROKERS = 5;
export class RandomRun extends Model {
  readonly log: (readonly MetadataRecord[])[] = [];
  /**
   * Set for steps that may permanently remove members from the ISR and ELR: data loss, and a change of
   * min.insync.replicas.
   */
  lossy = false;
  unclean = false;
  /** Brokers also report full and failed disks. */
  reportsDisks = false;
  #disks = new Array<number>(BROKERS).fill(0);

  override commit(records: readonly MetadataRecord[]): void {
    super.commit(records);
    if (records.length > 0) this.log?.push(records); // the base constructor commits a batch before `log` is initialized
  }

  step(): void {
    this.lossy = this.unclean = false;
    const id = this.below(BROKERS);
    const topics = [...this.image.topics()];
    const topic = topics[this.below(Math.max(1, topics.length))];
    const partition = topic === undefined ? 0 : this.below(topic.partitionCount);
    const { context, image } = this;
    switch (this.below(this.reportsDisks ? 18 : 15)) {
      case 15:
      case 16:
      case 17: {
        const condition = (["online", "full", "offline"] as const)[this.below(3)] ?? "online";
        if (topic === undefined || image.broker(nodeId(id))?.fenced !== false) return;
        return this.commit(decideConditions(image, nodeId(id), [{ topicId: topic.id, partition, condition }], context));
      }
      case 0:
        if (this.below(4) === 0) this.#disks[id] = (this.#disks[id] ?? 0) + 1;
        this.lossy = image.broker(nodeId(id))?.directories.includes(directory(id, this.#disks[id] ?? 0)) === false;
        return void this.register(id, { disk: this.#disks[id] ?? 0 });
      case 1:
        this.lossy = true;
        return void this.register(id, {
          disk: this.#disks[id] ?? 0,
          lost: topic === undefined ? [] : [{ topicId: topic.id, partition }],
        });
      case 2:
      case 3:
      case 4:
        return this.unfence(id);
      case 5:
        return this.fence(id);
      case 6:
        return this.stop(id);
      case 7:
        return void this.do(
          decideCreateTopics(
            image,
            {
              kind: "create-topics",
              topics: [
                {
                  name: `t${this.below(6)}`,
                  partitions: 1 + this.below(3),
                  replicationFactor: 1 + this.below(3),
                  assignments: [],
                  configs: [],
                },
              ],
              validateOnly: false,
            },
            context,
          ),
        );
      case 8:
        if (topic !== undefined && this.below(6) === 0)
          this.do(
            decideDeleteTopics(image, { kind: "delete-topics", topics: [{ name: topic.name, id: null }] }, context),
          );
        else if (topic !== undefined)
          this.do(
            decideCreatePartitions(
              image,
              {
                kind: "create-partitions",
                topics: [{ name: topic.name, count: topic.partitionCount + 1, assignments: null }],
                validateOnly: false,
              },
              context,
            ),
          );
        return;
      case 9:
        if (this.below(3) === 0 && topic !== undefined) {
          this.lossy = true;
          this.do(
            decideConfigs(
              image,
              {
                kind: "incremental-alter-configs",
                validateOnly: false,
                resources: [
                  {
                    type: "topic",
                    name: topic.name,
                    operations: [{ name: "min.insync.replicas", op: "set", value: String(1 + this.below(3)) }],
                  },
                ],
              },
              context,
            ),
          );
        }
        return;
      case 10:
        this.unclean = this.below(8) === 0;
        return void this.do(
          decideElections(
            image,
            { kind: "elect-leaders", type: this.unclean ? "unclean" : "preferred", partitions: null },
            context,
          ),
        );
      case 11:
        return this.commit(rebalanceRecords(image, 1 + this.below(5), context));
      case 12:
      case 13: {
        if (topic === undefined) return;
        const replicas = Array.from({ length: BROKERS }, (_, i) => nodeId(i))
          .filter((one) => image.broker(one) !== null && this.below(2) === 0)
          .sort(() => this.below(3) - 1);
        return void this.do(
          decideReassignments(
            image,
            {
              kind: "reassign-partitions",
              partitions: [{ topic: topic.name, partition, replicas: this.below(4) === 0 ? null : replicas }],
              factorMayChange: this.below(4) > 0,
            },
            context,
          ),
        );
      }
      default: {
        if (topic === undefined) return;
        const p = topic.existing(partition);
        const isr = p.replicas
          .filter((one) => one === p.leader || this.below(2) === 0)
          .map((one) => ({
            id: one,
            brokerEpoch: (image.broker(one)?.epoch ?? 0n) - BigInt(this.below(8) === 0 ? 1 : 0),
          }));
        return void this.do(
          decideIsr(
            image,
            p.leader ?? nodeId(id),
            [
              {
                topicId: topic.id,
                partition,
                leaderEpoch: p.leaderEpoch,
                partitionEpoch: p.partitionEpoch - (this.below(8) === 0 ? 1 : 0),
                isr,
                recovered: this.below(2) === 0,
              },
            ],
            context,
          ),
        );
      }
    }
  }
}
