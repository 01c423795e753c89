// Blocks the exit like an fsync on a slow disk, for longer than a running node may take to respond.
const { writeFileSync } = require("node:fs");

if (require("node:worker_threads").isMainThread)
  process.on("exit", () => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 6_000);
    writeFileSync(process.env.TEST_KONTIKI_EXIT_FILE, "");
  });
