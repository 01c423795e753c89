/** Writes the files of t-0 as a Kafka broker does, including those that it derives from the batches. */
import { LeaderEpochCache } from "../../../../src/broker/log/leader-epoch-cache.js";
import { encodeSnapshot } from "../../../../src/broker/log/producers/producer-snapshot.js";
import { ProducerStateManager } from "../../../../src/broker/log/producers/producer-state-manager.js";
import { encodeAborted, readMarker } from "../../../../src/broker/log/producers/aborted-transaction-index-format.js";
import { OffsetIndex } from "../../../../src/broker/log/read/offset-index.js";
import { TimeIndex } from "../../../../src/broker/log/read/time-index.js";
import { readBatchHeader, stampBase } from "../../../../src/protocol/records/batch.js";
import { buildBatch } from "../../../../src/protocol/records/build-batch.js";
import { buildMarker } from "../../../../src/protocol/records/control-records.js";
import { NOW } from "../../../broker/log/world.js";
import { logName, stoppedAt, type Files } from "./stage.js";

export class KafkaLog {
  end = 0;
  epoch = 0;
  #base = 0;
  #batches: Uint8Array[] = [];
  readonly #files: Record<string, Uint8Array> = {};
  readonly #producers = new ProducerStateManager();
  readonly #epochs = new LeaderEpochCache();
  readonly #sequences = new Map<bigint, number>();

  /**
   * @param appended the number of batches per append. More than one produces the index of a follower before Kafka 4.0.1
   */
  constructor(private readonly appended = 1) {}

  /** Producers from id 10 on are transactional. */
  send(id: bigint, bytes: number, timestamp = NOW + this.end): void {
    const sequence = this.#sequences.get(id) ?? 0;
    this.#sequences.set(id, sequence + 1);
    const options = id < 0n ? {} : { producer: { id, epoch: 0, sequence }, transactional: id >= 10n };
    this.#add(buildBatch([{ key: null, value: Buffer.alloc(bytes, 1), timestamp }], options));
  }

  mark(producerId: bigint, commit: boolean): void {
    this.#add(buildMarker({ producerId, producerEpoch: 0, commit, coordinatorEpoch: 0 }, NOW + this.end));
  }

  roll(): void {
    const base = this.#base;
    const [offsets, times] = [new OffsetIndex(base), new TimeIndex(base)];
    const aborted = [];
    let max = { maxTimestamp: -1, lastOffset: base };
    let [position, appendAt, indexedAt] = [0, 0, 0];
    for (const [i, batch] of this.#batches.entries()) {
      const header = readBatchHeader(batch);
      aborted.push(this.#producers.apply(header, header.control ? readMarker(batch, 0, batch.length) : null, NOW));
      if (header.maxTimestamp > max.maxTimestamp) max = header;
      position += batch.length;
      if ((i + 1) % this.appended !== 0) continue;
      if (appendAt - indexedAt > 4096) {
        offsets.append(header.lastOffset, (indexedAt = appendAt));
        times.append(max.maxTimestamp, max.lastOffset);
      }
      appendAt = position;
    }
    if (position > 0) times.append(max.maxTimestamp, max.lastOffset);
    this.#files[logName(base)] = Buffer.concat(this.#batches);
    this.#files[logName(base, "index")] = offsets.encode();
    this.#files[logName(base, "timeindex")] = times.encode();
    this.#files[logName(base, "txnindex")] = encodeAborted(aborted.flatMap((entry) => entry ?? []));
    this.#files[logName(this.end, "snapshot")] = encodeSnapshot(this.#producers);
    this.#base = this.end;
    this.#batches = [];
  }

  stop(): Files {
    this.roll();
    return { ...stoppedAt(this.end), ...this.#files, "t-0/leader-epoch-checkpoint": this.#epochs.encode() };
  }

  #add(batch: Uint8Array): void {
    this.#epochs.assign(this.epoch, this.end);
    stampBase(batch, 0, { offset: this.end++, epoch: this.epoch });
    this.#batches.push(batch);
  }
}
