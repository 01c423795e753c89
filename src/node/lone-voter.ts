/**
 * Detects that this controller is waiting for voters that are not running. Kubernetes replaces each pod of a
 * StatefulSet only after the previous pod is ready. If all pods were broken, the first fixed pod has no quorum and
 * would never become ready. It therefore reports ready, since without a running majority there is nothing to protect.
 *
 * This requires proof: connections to a majority of the voters are refused, or their names do not resolve. A timeout
 * proves nothing, because a majority may be running behind a network partition.
 */
import type { Electorate } from "../controller/raft/quorum-interfaces.js";
import { dialOnce, isAbsent, majorityMayRun } from "../platform/world/tcp-port-probe.js";
import type { World } from "../platform/world/world.js";

/** The grace period after a restart, because pods that restart together do not come up simultaneously. */
export const RESTART_MS = 20_000;
/** The grace period on the first start, when some machines may still be pulling the image. */
export const FIRST_START_MS = 45_000;
/** The maximum gap between checks. After a longer gap the wait restarts, since a voter may have been up meanwhile. */
export const CHECK_GAP_MS = 10_000;
const DIAL_MS = 1_000;

export interface AbsenceWatch {
  /** The time since which a majority has certainly been down, or null if a majority may be running. */
  readonly sinceMs: number | null;
  readonly checkedMs: number;
}

export const NO_WATCH: AbsenceWatch = { sinceMs: null, checkedMs: -Infinity };

/** `absent` counts the missing voters that are known not to be running. */
export interface VoterCheck {
  readonly count: number;
  readonly missing: number;
  readonly absent: number;
  readonly isFounded: boolean;
}

/** A majority of the voters forms a quorum; bootstrapping a cluster takes all of them. */
function mayForm({ count, missing, absent, isFounded }: VoterCheck): boolean {
  return isFounded ? majorityMayRun({ count, absent }) : absent === 0 || absent < missing;
}

export function afterCheck(watch: AbsenceWatch, check: VoterCheck, nowMs: number): AbsenceWatch {
  if (mayForm(check)) return { sinceMs: null, checkedMs: nowMs };
  const goesOn = watch.sinceMs !== null && nowMs - watch.checkedMs <= CHECK_GAP_MS;
  return { sinceMs: goesOn ? watch.sinceMs : nowMs, checkedMs: nowMs };
}

export function waitsInVain({ sinceMs, checkedMs }: AbsenceWatch, isFounded: boolean): boolean {
  return sinceMs !== null && checkedMs - sinceMs >= (isFounded ? RESTART_MS : FIRST_START_MS);
}

export class LoneVoter {
  #watch = NO_WATCH;
  #isLogged = false;

  constructor(readonly world: Pick<World, "clock" | "network" | "logger">) {}

  /** Tries to connect to the missing voters. Called by each readiness probe while there is no leader. */
  async check({ count, missing, isFounded }: Electorate): Promise<boolean> {
    const { clock, network, logger } = this.world;
    const ends = await Promise.all(missing.map(({ address }) => dialOnce(network, address, DIAL_MS)));
    this.#watch = afterCheck(
      this.#watch,
      { count, missing: missing.length, absent: ends.filter(isAbsent).length, isFounded },
      clock.nowMs(),
    );
    const inVain = waitsInVain(this.#watch, isFounded);
    if (inVain && !this.#isLogged)
      logger.warn(
        { missing: missing.map(({ id }) => id) },
        "no quorum: the other voters are not running. Reporting ready, so that the rolling update reaches them",
      );
    this.#isLogged = inVain;
    return inVain;
  }
}
