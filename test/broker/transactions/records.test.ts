/** Records of the transactions topic, byte for byte as Kafka writes them. */
import { describe, expect, test } from "vitest";
import { decodeTransactionRecord, transactionRecord } from "../../../src/broker/transactions/transaction-records.js";
import { NO_PRODUCER, type Status, type Transaction } from "../../../src/broker/transactions/transaction.js";
import { goldenLines, goldenNumber } from "../../golden.js";
import { storedRecord } from "../groups/stored-records.js";

interface AsWritten {
  readonly name: string;
  readonly keyRecord: string;
  readonly valueVersion: number;
  readonly key: { readonly transactionalId: string };
  readonly value: {
    readonly producerId: number | string;
    readonly producerEpoch: number;
    readonly transactionTimeoutMs: number;
    readonly transactionPartitions:
      readonly { readonly topic: string; readonly partitionIds: readonly number[] }[] | null;
    readonly transactionLastUpdateTimestampMs: number;
    readonly transactionStartTimestampMs: number;
    readonly clientTransactionVersion?: number;
  };
  readonly keyHex: string;
  readonly valueHex: string;
}

const hex = (bytes: Uint8Array | null) => (bytes === null ? null : Buffer.from(bytes).toString("hex"));
const written = goldenLines<AsWritten>("internal/as-written.ndjson").filter(
  ({ keyRecord }) => keyRecord === "TransactionLogKey",
);

function transactionOf({ name, value }: AsWritten): Transaction {
  return {
    status: name.split("-")[1] as Status, // the name of each test vector contains the status
    producerId: goldenNumber(value.producerId),
    producerEpoch: value.producerEpoch,
    previousProducerId: NO_PRODUCER,
    nextProducerId: NO_PRODUCER,
    timeoutMs: value.transactionTimeoutMs,
    partitions: new Map((value.transactionPartitions ?? []).map((one) => [one.topic, new Set(one.partitionIds)])),
    startedMs: value.transactionStartTimestampMs,
    changedMs: value.transactionLastUpdateTimestampMs,
    epochRises: value.clientTransactionVersion === 2,
    shownEpoch: -1,
  };
}

describe("records match those of Kafka's coordinator", () => {
  test("the test vectors exist", () => expect(written.length).toBeGreaterThan(8));

  test.each(written)("$name", (line) => {
    const transaction = transactionOf(line);
    const { transactionalId } = line.key;
    const [key, value] = [Buffer.from(line.keyHex, "hex"), Buffer.from(line.valueHex, "hex")];
    expect(decodeTransactionRecord(storedRecord(key, value))).toEqual({ transactionalId, transaction });
    if (line.value.clientTransactionVersion !== 2) return; // Kontiki writes only the records of transaction.version 2
    const made = transactionRecord(transactionalId, transaction);
    expect([hex(made.key), hex(made.value)]).toEqual([line.keyHex, line.valueHex]);
  });
});

test("a tombstone removes the transactional id", () => {
  const { key, value } = transactionRecord("x", null);
  expect(value).toBe(null);
  expect(decodeTransactionRecord(storedRecord(key, value))).toEqual({ transactionalId: "x", transaction: null });
});
