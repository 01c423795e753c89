/** Finds the features in `_schemas` that Kontiki's registry does not serve, as `kontiki copy` does. */
import type { StoredRecord } from "../../../broker/shards/coordinator-shard.js";
import { replayBatch, type Replayer } from "../../../broker/shards/replay-coordinator-batch.js";
import type { BatchHeader } from "../../../protocol/records/batch.js";
import { CodecError } from "../../../protocol/records/codec-error.js";
import { RecordFault } from "../../../protocol/records/record-reader.js";
import { SchemaSummary } from "../../copy/schema-summary.js";
import type { Findings, LogInventory } from "../types.js";

export class SchemaRecords implements Replayer {
  readonly #schemas = new SchemaSummary();
  #unreadableOffset: number | null = null;

  /** The plan decides, because the operator may accept them. */
  get summary(): Pick<LogInventory, "unservedSchemas"> {
    const offset = this.#unreadableOffset;
    const unreadable = offset === null ? [] : [`an unreadable batch at offset ${offset}`];
    return { unservedSchemas: [...this.#schemas.unserved(), ...unreadable] };
  }

  add(header: BatchHeader, bytes: Buffer, position: number): void {
    try {
      if (!header.control && header.recordCount > 0) replayBatch(this, bytes, { position, bytes: header.bytes });
    } catch (error) {
      if (!(error instanceof RecordFault || error instanceof CodecError)) throw error;
      this.#unreadableOffset ??= header.baseOffset;
    }
  }

  replay({ key, value }: StoredRecord): void {
    this.#schemas.add(key, value);
  }

  replayMarker(): void {
    // Registries use no transactions.
  }

  findings(): Findings {
    return { refusals: [], notes: [] };
  }
}
