// Lets one command at a time install and build in a clone, such as `npm start` and `npm test` in two terminals.
import { readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

const POLL_MS = 200;
/** An older lock is stale even if its process id exists, because ids are reused. */
const HELD_MAX_MS = 15 * 60_000;

function isStale(path) {
  try {
    const pid = Number(readFileSync(path, "utf8")); // 0 until the owner has written it
    if (pid > 0) process.kill(pid, 0);
    return pid === process.pid || Date.now() - statSync(path).mtimeMs > (pid > 0 ? HELD_MAX_MS : 5_000);
  } catch (error) {
    return error.code === "ESRCH";
  }
}

export async function lockUntilExit(path) {
  for (let polls = 0; ; polls++) {
    try {
      writeFileSync(path, String(process.pid), { flag: "wx" });
      return void process.on("exit", () => rmSync(path, { force: true }));
    } catch (error) {
      if (error.code !== "EEXIST") return; // a read-only clone needs no lock
    }
    if (isStale(path)) rmSync(path, { force: true });
    else if (polls === 5)
      console.error(`waiting for another command to install and build; if none runs, delete ${path}`);
    await sleep(POLL_MS);
  }
}
