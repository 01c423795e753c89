// `natives.cjs DIST` prints which optional native packages work, and fails if a zstd implementation alters data.
const assert = require("node:assert/strict");
const { createRequire } = require("node:module");

const load = createRequire(`${process.argv[2]}/`);
const zstd = load("./protocol/records/zstd.js");

function hasCrc32c() {
  try {
    return load("@node-rs/crc32").crc32c("123456789") === 0xe3069283;
  } catch {
    return false;
  }
}

async function main() {
  // Only Node 20 uses these two, so the cluster does not cover them.
  await zstd.wasmZstd().init();
  const data = Buffer.from("record ".repeat(50_000));
  for (const one of [zstd.wasmZstd(), zstd.nativeZstd()].filter(Boolean))
    assert.deepEqual(Buffer.from(one.decompress(Buffer.from(one.compress(data)), data.length)), data);
  const found = {
    crc32c: hasCrc32c(),
    lz4: load("./protocol/records/lz4.js").nativeLz4(),
    snappy: load("./protocol/records/snappy.js").nativeSnappy(),
    syscalls: load("./platform/host/network/socket-syscalls.js").socketCalls(),
    zstd: zstd.nativeZstd(),
  };
  console.log(JSON.stringify(Object.keys(found).filter((name) => found[name])));
}

void main();
