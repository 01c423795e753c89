/**
 * Handles a follower's Fetch in a session. Only changed or explicitly listed partitions are checked, so the cost does
 * not grow with the partition count. After records are sent, a partition is skipped until the follower lists its next
 * offset, which lets the follower fetch other partitions during the fsync. Resending would be harmless, because the
 * follower ignores records that it did not request.
 */
import type { FetchRequest } from "../../../protocol/wire/messages/01-fetch.js";
import { HIGH_WATERMARK_WAIT_MS } from "../../replication/leader/isr-and-watermark-rules.js";
import type { FetchedPartition, FetchOptions } from "../../replication/request-types.js";
import type { RequestContext } from "../request-context.js";
import type { FetchServices } from "../api-handler-dependencies.js";
import { fetchBody, hasChanges, rememberSent, type FetchResult, type Found } from "./response.js";
import type { Round, Session, SessionPartition } from "./sessions.js";

export async function followerFetch(
  services: FetchServices,
  request: FetchRequest,
  { version, connection }: Pick<RequestContext, "version" | "connection">,
  { listed, incremental }: Pick<Round, "listed" | "incremental">,
  { session, replica }: { readonly session: Session; readonly replica: NonNullable<FetchOptions["replica"]> },
): Promise<FetchResult> {
  const { clock } = services.world;
  const deadline = clock.nowMs() + request.maxWaitMs;
  // A follower has one Fetch at a time, so an earlier Fetch that is still waiting has lost its connection.
  session.wake?.();
  for (const one of listed) {
    one.awaited = false;
    session.dirty.add(one);
    if (session.watches.has(one)) continue;
    const stop = services.replicas.watch(one.topicId, one.partition, () => mark(session, one));
    session.watches.set(one, stop);
  }
  let isCutShort = false; // the connection has ended, or the follower has sent its next request
  const cutShort = () => {
    isCutShort = true;
    session.wake?.();
  };
  const forgets = [connection.onClose(cutShort), connection.onNext?.(cutShort)];

  let sendByMs = Infinity;
  for (;;) {
    const checked = [...session.dirty];
    session.dirty.clear();
    const read = await services.replicas.fetch(checked, {
      maxWaitMs: 0,
      minBytes: 0,
      maxBytes: Math.min(request.maxBytes, services.settings.number("fetch.max.bytes")),
      isolation: "read-uncommitted",
      replica,
      memory: connection.memory,
      onCancel: () => undefined,
    });
    // One for each item.
    const each = checked.map((one, i): Found => ({ one, found: read.partitions[i] as FetchedPartition }));
    const bytes = each.reduce((sum, { found }) => sum + found.bytes, 0);
    const urgent = bytes >= Math.max(1, request.minBytes) || !incremental || each.some(isUrgent);
    const nowMs = clock.nowMs();
    const unsent = urgent ? [] : each.filter((one) => one.found.heldMs === 0 && hasChanges(one, true));
    if (unsent.length > 0) sendByMs = Math.min(sendByMs, nowMs + HIGH_WATERMARK_WAIT_MS);
    const leftMs = Math.min(deadline, sendByMs) - nowMs;

    if (!urgent && leftMs > 0 && !isCutShort) {
      read.release();
      const moved = session.dirty.size > 0; // a partition changed during the read
      for (const { one } of unsent) session.dirty.add(one);
      const held = each.filter(({ found }) => found.heldMs > 0);
      const heldMs = held.reduce((ms, { found }) => Math.min(ms, found.heldMs), Infinity);
      if (!moved) await moveOrDeadline(services, session, Math.min(leftMs, heldMs));
      for (const { one } of held) session.dirty.add(one);
      continue;
    }

    for (const forget of forgets) forget?.();
    for (const { one, found } of each) {
      // Its records were not sent.
      if (found.bytes > 0) {
        one.awaited = true;
        session.dirty.delete(one); // it may have been marked dirty during the read
      } else if ((bytes > 0 || found.heldMs > 0) && found.writtenEnd > one.fetchOffset) session.dirty.add(one);
    }
    const changed = each.filter((one) => hasChanges(one, incremental));
    rememberSent(changed);
    const to = { version, connection, image: services.coordination.image };
    return { body: fetchBody(session.id, changed, to), release: read.release };
  }
}

/**
 * Whether the result must be sent without waiting for more bytes. A new log start offset is urgent, because
 * DeleteRecords waits until all followers have it.
 */
function isUrgent({ one, found }: Found): boolean {
  return found.error !== "NONE" || found.diverging !== null || found.logStart !== one.sentLogStart;
}

function mark(session: Session, one: SessionPartition): void {
  if (one.awaited) return;
  session.dirty.add(one);
  session.wake?.();
}

/** Resolves at the end of the tick in which a partition changes, or after `leftMs`. */
function moveOrDeadline({ world }: FetchServices, session: Session, leftMs: number): Promise<void> {
  return new Promise((resolve) => {
    const timer = world.clock.after(leftMs, () => {
      session.wake = null;
      resolve();
    });
    session.wake = () => {
      session.wake = null;
      timer.cancel();
      world.clock.soon(resolve);
    };
  });
}
