/** The costs of both groups, as a table and in words. */
import { measuredDurationText } from "../../../platform/format/durations.js";
import { assert } from "../../../platform/base/assert.js";
import { counted, thousands } from "../../../platform/base/plurals.js";
import { type Cell, table } from "../../../platform/base/terminal-table.js";
import { wrapped } from "../../../platform/base/word-wrap.js";
import type { Costs } from "./zookeeper-vs-broker-groups.js";
import type { Cost, Event } from "./measure-rebalance-cost.js";

const WIDTH = 100;
const EVENT_TEXT = { start: "start", join: "joins", leave: "leaves", crash: "is killed", commit: "commit" };
const COLUMNS: readonly string[] = ["BEGUN", "FAILED", "REQUESTS", "WRITES", "WHOLE"];
const LEGEND =
  "BEGUN: rebalances, counted once per participating member. FAILED: attempts that a member had to repeat. REQUESTS: requests from members, including heartbeats. WRITES: writes to the ZooKeeper or controller quorum. WHOLE: time until each partition had exactly one consumer again.";

export function summaryText({ oldConsumer, groupCoordinator }: Costs): string {
  const rows = oldConsumer.map((old, i) => {
    const count = old.event === "start" || old.event === "commit" ? old.members : 1;
    return [`${count} ${EVENT_TEXT[old.event]}`, ...cells(old), ...cells(groupCoordinator[i])];
  });
  const shown = table(["EVENT", ...COLUMNS, ...COLUMNS], rows);
  const [head = ""] = shown.split("\n");
  const above = `${" ".repeat(head.indexOf("BEGUN"))}OLD CONSUMER`.padEnd(head.lastIndexOf("BEGUN"));

  const [join, coordinatedJoin] = [costOf(oldConsumer, "join"), costOf(groupCoordinator, "join")];
  const [commit, coordinatedCommit] = [costOf(oldConsumer, "commit"), costOf(groupCoordinator, "commit")];
  const total = (name: "outdatedLists" | "failed" | "gaveUp"): number =>
    oldConsumer.reduce((sum, cost) => sum + cost[name], 0);
  const gaveUp = total("gaveUp") === 0 ? "" : `, until ${counted(total("gaveUp"), "member")} ran out of retries`;
  const paragraphs = [
    LEGEND,
    `When one member joined, the old consumers sent ${counted(join.requests, "request")}, because each rebalances independently; consumers with a coordinator sent ${thousands(coordinatedJoin.requests)}. Over all events, the old consumers computed ${counted(total("outdatedLists"), "assignment")} from an outdated list of members, and failed to rebalance ${counted(total("failed"), "time")}${gaveUp}.`,
    `When each member committed once, the old consumers made ${counted(commit.writes, "write")} to ZooKeeper's quorum, and consumers with a coordinator made ${thousands(coordinatedCommit.writes)} to the controller quorum: a coordinator keeps offsets in a partition.`,
  ];
  return [`${above}GROUP COORDINATOR\n${shown}`, ...paragraphs.map((one) => wrapped(one, WIDTH).join("\n"))].join(
    "\n\n",
  );
}

function cells(cost: Cost | undefined): readonly Cell[] {
  if (cost === undefined) return COLUMNS.map(() => "-");
  const { rebalances, failed, requests, writes, wholeAfterMs } = cost;
  const whole = { figure: wholeAfterMs === null ? "never" : measuredDurationText(wholeAfterMs) };
  return [rebalances, failed, requests, writes, whole];
}

function costOf(costs: readonly Cost[], event: Event): Cost {
  const found = costs.find((cost) => cost.event === event);
  assert(found !== undefined, "each event has its costs");
  return found;
}
