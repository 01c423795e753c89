/** Logs and metrics for the certificates of listeners: whether they match the advertised host, when they expire, and whether new files were loaded. */
import { otherNamesOf } from "../../platform/host/tls/subject.js";
import type { CertificateState, ListenerTls } from "../../protocol/security/listener-security.js";
import type { World } from "../../platform/world/world.js";

const CHECK_MS = 10_000;
/** Warn so long before a certificate expires. */
const SOON_MS = 7 * 24 * 3_600_000;
const WARN_AGAIN_MS = 24 * 3_600_000;

export interface WatchedListener {
  readonly name: string;
  readonly tls: ListenerTls | null;
  /** The advertised host; left out if there is none. */
  readonly host?: string | undefined;
}

export function watchCertificates(world: World, listeners: readonly WatchedListener[]): void {
  for (const { name, tls, host } of listeners) if (tls !== null) watch(world, name, tls, host);
}

function watch({ clock, logger, meter }: World, listener: string, tls: ListenerTls, host: string | undefined): void {
  let known = tls.state();
  const checkName = ({ material: { own } }: CertificateState) => {
    if (own === null || host === undefined || !tls.checksNames) return;
    const names = otherNamesOf(own.chain, host);
    if (names !== null)
      logger.warn(
        { listener, advertised: host, certificate: names },
        "certificate does not match the advertised host, so clients reject it: add the host to its subjectAltName, or correct advertised.listeners",
      );
  };
  checkName(known);
  let warnedMs = -Infinity;
  const labels = { listener };
  meter.observe(
    "kontiki_tls_certificate_expires_seconds",
    "Expiry time of the certificate in use, in seconds since the Unix epoch.",
    () => (tls.state().untilMs ?? 0) / 1000,
    labels,
  );
  meter.observe(
    "kontiki_tls_certificate_refused",
    "1 while the key or certificate files are invalid and the previous certificates remain in use.",
    () => (tls.state().wrong === null ? 0 : 1),
    labels,
  );
  const look = () => {
    const now = tls.state();
    const expires = now.untilMs === null ? null : new Date(now.untilMs).toISOString();
    if (now.material !== known.material) {
      logger.info(
        { event: "certificates-renewed", listener, expires },
        "new certificates loaded: new connections use them",
      );
      checkName(now);
    }
    if (now.wrong !== null && now.wrong !== known.wrong)
      logger.error({ listener, detail: now.wrong, expires }, "new certificates are invalid: still using the old ones");
    known = now;
    const leftMs = now.untilMs === null ? Infinity : now.untilMs - clock.wallMs();
    if (leftMs < SOON_MS && clock.nowMs() - warnedMs > WARN_AGAIN_MS) {
      warnedMs = clock.nowMs();
      logger.warn({ listener, expires }, leftMs < 0 ? "certificate has expired" : "certificate expires soon");
    }
    clock.after(CHECK_MS, look);
  };
  look();
}
