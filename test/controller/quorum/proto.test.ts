import { readFileSync } from "node:fs";
import { join } from "node:path";
import protobuf from "protobufjs";
import { expect, test } from "vitest";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import { decodeCall, encodeCall, WireError } from "../../../src/controller/coordination/calls/envelope.js";
import { checkedRequest, type BrokerRequest } from "../../../src/controller/coordination/broker-controller-messages.js";

test("another Protobuf implementation reads and writes compatible bytes", () => {
  const call = protobuf
    .parse(readFileSync(join(__dirname, "../../../proto/controller.proto"), "utf8"))
    .root.lookupType("kontiki.controller.v1.Call");
  expect(call.fieldsArray.map((field) => [field.id, field.name, field.type])).toEqual([
    [1, "id", "uint32"],
    [2, "kind", "string"],
    [3, "body", "bytes"],
  ]);
  const message = { kind: "registered", epoch: 9n, fenced: true };
  const read = call.decode(encodeCall(300, message));
  expect(read.toJSON()).toMatchObject({ id: 300, kind: "registered" });
  expect(decodeCall(call.encode(read).finish())).toEqual({ id: 300, message });
});

test("calls round-trip, including bigints and bytes", () => {
  const question: BrokerRequest = { kind: "heartbeat", applied: 2n ** 60n, stopping: true, hanging: false, ends: [] };
  expect(decodeCall<BrokerRequest>(encodeCall(7, question))).toEqual({ id: 7, message: question });
  expect(
    decodeCall(encodeCall(0, { kind: "snapshot", position: 5n, block: Uint8Array.of(1, 2), first: true, last: false }))
      .message,
  ).toMatchObject({ position: 5n });
});

test("a call truncated at any byte is decoded or rejected, without any other exception", () => {
  const bytes = encodeCall(7, {
    kind: "admin",
    command: { kind: "elect-leaders", type: "preferred", partitions: [{ topic: "t", partition: nodeId(3) }] },
  });
  for (let end = 0; end < bytes.length; end++) {
    try {
      checkedRequest(decodeCall<BrokerRequest>(bytes.subarray(0, end)).message);
    } catch (error) {
      expect(error).toBeInstanceOf(WireError);
    }
  }
});
