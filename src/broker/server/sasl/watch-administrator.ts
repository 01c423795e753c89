/** Reloads the administrator's password, so that a rotated Kubernetes Secret takes effect without a restart. */
import type { Timer } from "../../../platform/world/clock.js";
import type { World } from "../../../platform/world/world.js";
import type { Administrator } from "../../../protocol/security/sasl/server-options.js";

const POLL_MS = 2_000;

export function watchAdministrator(
  { clock, logger }: Pick<World, "clock" | "logger">,
  listener: string,
  administrator: Administrator,
): Pick<Timer, "cancel"> {
  let logged: string | null = null;
  const poll = () => {
    const previous = administrator.password;
    const warning = administrator.reload?.() ?? null;
    if (administrator.password !== previous)
      logger.info({ listener }, "new administrator password loaded: new connections must use it");
    if (warning !== null && warning !== logged) logger.warn({ listener }, warning);
    logged = warning;
    timer = clock.after(POLL_MS, poll);
  };
  let timer = clock.after(POLL_MS, poll);
  return { cancel: () => timer.cancel() };
}
