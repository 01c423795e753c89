/** The checksum of ZooKeeper's files. RFC 1950, section 8. */

const MODULUS = 65_521;
/** Reducing after this many bytes keeps both sums within 31 bits. */
const RUN_BYTES = 3_800;

export function adler32(bytes: Uint8Array): number {
  let [a, b] = [1, 0];
  for (let at = 0; at < bytes.length; at += RUN_BYTES) {
    for (const byte of bytes.subarray(at, at + RUN_BYTES)) b += a += byte;
    a %= MODULUS;
    b %= MODULUS;
  }
  return b * 0x10000 + a;
}
