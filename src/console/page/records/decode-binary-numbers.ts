/** Decodes bytes as numbers in the format of Kafka's serializers: big-endian, with 1, 2, 4 or 8 bytes. */

/** Bytes that decode to a float outside this range are probably an integer. */
const FLOAT = { min: 1e-12, max: 1e18 };
const FLOAT32_DIGITS: readonly number[] = [1, 2, 3, 4, 5, 6, 7, 8, 9];

export interface Reading {
  /** Such as `int64`. */
  readonly type: string;
  readonly digits: string;
}

/** Returns the plausible numeric interpretations, signed integer first, or none if the length fits no numeric type. */
export function numbersOf(bytes: Uint8Array): readonly Reading[] {
  if (![1, 2, 4, 8].includes(bytes.length)) return [];
  const bits = 8 * bytes.length;
  const unsigned = bytes.reduce((sum, byte) => (sum << 8n) | BigInt(byte), 0n);
  const [signed, float] = [BigInt.asIntN(bits, unsigned), floatOf(bytes)];
  const fits = Math.abs(float) >= FLOAT.min && Math.abs(float) <= FLOAT.max;
  return [
    { type: `int${bits}`, digits: `${signed}` },
    ...(signed === unsigned ? [] : [{ type: `uint${bits}`, digits: `${unsigned}` }]),
    ...(fits ? [{ type: `float${bits}`, digits: `${float}` }] : []),
  ];
}

/** Detects an int32 or int64 whose first byte holds only the sign, as is typical of ids, counts and timestamps. */
export function likelyNumberOf(bytes: Uint8Array): Reading | null {
  return bytes.length >= 4 && (bytes[0] === 0 || bytes[0] === 0xff) ? (numbersOf(bytes)[0] ?? null) : null;
}

/** Decodes a float, rounded to the fewest digits that reproduce the same bits. */
function floatOf(bytes: Uint8Array): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  if (bytes.length !== 4) return bytes.length === 8 ? view.getFloat64(0) : NaN;
  const exact = view.getFloat32(0);
  const rounded = FLOAT32_DIGITS.map((digits) => Number(exact.toPrecision(digits)));
  return rounded.find((one) => Math.fround(one) === exact) ?? exact;
}
