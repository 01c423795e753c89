/**
 * DescribeActivity, version 0, an API of ours: what the console and `kontiki top` show. Nothing is kept for it here: the client keeps what was expensive.
 *
 * Topics and groups without DESCRIBE are left out, and so are the disks without DESCRIBE on the cluster. With that right, the traffic of all topics is the broker's total.
 */
import { SPANS } from "../../../platform/base/history.js";
import { errorCode } from "../../../protocol/wire/errors.js";
import { handler } from "../handler.js";
import { describeDisks, hasDiskNotes } from "./disks.js";
import { describeGroups } from "./groups.js";
import { describeLayout } from "./layout.js";
import { describeLogs, describeTraffic } from "./logs.js";
import { Walk } from "./walk.js";

export const describeActivity = handler("DescribeActivity", async (services, request, context) => {
  if (!["", ...Object.keys(SPANS)].includes(request.span)) return { body: { errorCode: errorCode("INVALID_REQUEST") } };
  const span = SPANS[request.span === "5m" ? "5m" : "1h"];
  const walk = new Walk(services, context, request.topics);
  const hasLayout = request.wantsLayout && request.knownPosition !== walk.image.position;
  const hasDisks = request.wantsDisks && context.could("describe", "cluster");
  const body = {
    nowMs: walk.nowMs,
    traffic: request.wantsTraffic ? [await describeTraffic(walk, span)] : [],
    groups: request.wantsGroups ? await describeGroups(walk, request.group, span) : [],
    logs: request.wantsLogs ? await describeLogs(walk) : [],
    layout: hasLayout ? [await describeLayout(walk)] : [],
    hasDiskNotes: hasDisks && request.checksDisks && (await hasDiskNotes(walk)),
    disks: hasDisks ? describeDisks(services) : [],
  };
  return { body: { ...body, visited: walk.visited } };
});
