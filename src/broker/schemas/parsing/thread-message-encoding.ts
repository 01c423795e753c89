/**
 * Encodes a message between threads as one line of JSON, followed by the values of its fields named "text". Escaping a
 * large schema would cost the broker's thread ten times as much as copying it.
 */
import { asBuffer } from "../../../protocol/records/batch.js";

export function pack(message: object): Uint8Array {
  const texts: string[] = [];
  const head = JSON.stringify(message, (name, value: unknown) => {
    if (name !== "text" || typeof value !== "string") return value;
    texts.push(value);
    return value.length;
  });
  return Buffer.from([head, "\n", ...texts].join(""));
}

export function unpack(bytes: Uint8Array): unknown {
  const all = asBuffer(bytes).toString();
  let at = all.indexOf("\n") + 1;
  return JSON.parse(all.slice(0, at), (name, value: unknown) =>
    name === "text" && typeof value === "number" ? all.slice(at, (at += value)) : value,
  );
}
