/** A consumer group of one member on a connection of its own, as plain consumers have it: it joins, commits, and sends a heartbeat every three seconds. */
import { createRequire } from "node:module";
import { join } from "node:path";
import { DIST, sleep } from "./processes.mjs";
import { Link } from "./raw-client.mjs";

const require = createRequire(import.meta.url);
const message = (file) => Object.values(require(join(DIST, file))).slice(0, 2);
const FIND = message("protocol/wire/messages/10-find-coordinator.js");
const JOIN = message("protocol/wire/messages/11-join-group.js");
const SYNC = message("protocol/wire/messages/14-sync-group.js");
const HEARTBEAT = message("protocol/wire/messages/12-heartbeat.js");

const HEARTBEAT_MS = 3_000;
const MEMBER_ID_REQUIRED = 79;
/** Loading, not available, not the coordinator: soon it will be. */
const UNREADY = new Set([14, 15, 16]);

/** @returns what ends the member, and its connection */
export async function joinGroup(address, groupId) {
  const link = await Link.to(address);
  await until(() => link.ask(...FIND, 3, { key: groupId, keyType: 0 }));
  const asked = {
    groupId,
    sessionTimeoutMs: 45_000,
    rebalanceTimeoutMs: 60_000,
    protocolType: "consumer",
    protocols: [{ name: "range", metadata: Buffer.from([0, 0, 0, 0, 0, 0, 0, 0, 0, 0]) }],
  };
  const first = await until(() => link.ask(...JOIN, 5, { ...asked, memberId: "" }));
  const { memberId } = first;
  const { generationId } =
    first.errorCode === MEMBER_ID_REQUIRED ? await until(() => link.ask(...JOIN, 5, { ...asked, memberId })) : first;
  const member = { groupId, generationId, memberId };
  await until(() => link.ask(...SYNC, 3, { ...member, assignments: [{ memberId, assignment: Buffer.alloc(0) }] }));
  const beat = () => link.ask(...HEARTBEAT, 3, member).catch(() => clearInterval(timer)); // the connection has ended
  const timer = setInterval(beat, HEARTBEAT_MS);
  return () => {
    clearInterval(timer);
    link.socket.destroy();
  };
}

async function until(ask) {
  for (let tries = 0; ; tries++) {
    const answer = await ask();
    if (answer.errorCode === 0 || answer.errorCode === MEMBER_ID_REQUIRED) return answer;
    if (!UNREADY.has(answer.errorCode) || tries === 1_000)
      throw new Error(`a group's member: error ${answer.errorCode}`);
    await sleep(20);
  }
}
