/** Tests the certificates of listeners at startup and before each renewal, and reports their state. */
import type { CertificateFinding } from "../../broker/server/metrics/build-and-metrics-types.js";
import type { TlsMaterial } from "../../platform/world/tls-option-types.js";
import type { World } from "../../platform/world/world.js";
import { SettingsError } from "../settings.js";
import { defectsOf, inspect, type Inspection, renewalObstacle, trustStoreWarnings } from "./certificate-defects.js";
import type { CertificateUse } from "./certificate-roles.js";
import { POLL_MS } from "./reloading-key-stores.js";

const LOG_AGAIN_MS = 24 * 3_600_000;
/** How often a certificate that failed its self-test is tested again, since the result can depend on the time. */
const RETEST_MS = 30_000;

export type ListenerFinding = Omit<CertificateFinding, "nodeId">;

/**
 * @returns a function that returns the current findings
 * @throws SettingsError if a certificate cannot work in one of its roles
 */
export async function watchCertificates(
  world: World,
  uses: readonly CertificateUse[],
): Promise<() => readonly ListenerFinding[]> {
  const watches: ListenerWatch[] = [];
  for (const use of uses) watches.push(await ListenerWatch.start(world, use));
  // Poll the listeners sequentially, so that a shared file is decrypted only once.
  const poll = async () => {
    for (const watch of watches) await watch.poll();
    world.clock.after(POLL_MS, () => world.own(poll(), "checking certificates"));
  };
  if (watches.length > 0) await poll();
  return () => watches.flatMap(({ findings }) => findings);
}

export function observeCertificate({ meter }: World, { tls, name: listener }: CertificateUse): void {
  meter.observe(
    "kontiki_tls_certificate_expires_seconds",
    "Expiry time of the certificate in use, in seconds since the Unix epoch.",
    () => (tls.state().untilMs ?? 0) / 1000,
    { listener },
  );
  meter.observe(
    "kontiki_tls_certificate_refused",
    "1 while the key or certificate files are invalid and the previous certificates remain in use.",
    () => (tls.state().wrong === null ? 0 : 1),
    { listener },
  );
}

class ListenerWatch {
  findings: readonly ListenerFinding[] = [];
  #inspectedMs: number;
  #loggedAllMs = -Infinity;

  static async start(world: World, use: CertificateUse): Promise<ListenerWatch> {
    const material = use.tls.current();
    const inspection = await inspect(use, material);
    const fatal = defectsOf(use, inspection, world.clock.wallMs()).find(({ severity }) => severity === "fatal");
    if (fatal !== undefined) throw new SettingsError(`listener ${use.name}: ${fatal.text}`);
    return new ListenerWatch(world, use, material, inspection);
  }

  private constructor(
    private readonly world: World,
    private readonly use: CertificateUse,
    /** The material that `inspection` describes. */
    private material: TlsMaterial,
    private inspection: Inspection,
  ) {
    this.#inspectedMs = world.clock.nowMs();
    observeCertificate(world, use);
    this.#checkTrustStore();
  }

  async poll(): Promise<void> {
    const { world, use } = this;
    let candidate: Inspection | undefined;
    await use.tls.renew(world, async (next) => {
      candidate = await inspect(use, next);
      return renewalObstacle(this.#defects(), this.#defects(candidate));
    });
    const { material, untilMs } = use.tls.state();
    const isRenewed = material !== this.material;
    const isDistrusted = this.#defects().some(({ kind }) => kind === "trust");
    if (isRenewed || (isDistrusted && world.clock.nowMs() - this.#inspectedMs >= RETEST_MS)) {
      this.inspection = isRenewed && candidate !== undefined ? candidate : await inspect(use, material);
      this.material = material;
      this.#inspectedMs = world.clock.nowMs();
    }
    const fields = { listener: use.name, expires: untilMs === null ? null : new Date(untilMs).toISOString() };
    if (isRenewed) {
      world.logger.info(
        { event: "certificates-renewed", ...fields },
        "new certificates loaded: new connections use them",
      );
      this.#checkTrustStore();
    }
    this.#report(fields);
  }

  #defects(inspection = this.inspection) {
    return defectsOf(this.use, inspection, this.world.clock.wallMs());
  }

  #report(fields: { readonly listener: string; readonly expires: string | null }): void {
    const { clock, logger } = this.world;
    const { wrong } = this.use.tls.state();
    const rejection = `the new certificate files were rejected, and the previous ones remain in use until the node restarts: ${wrong}`;
    const findings = [
      ...(wrong === null ? [] : [{ code: "rejected", isProblem: true, detail: rejection }]),
      ...this.#defects().map((one) => ({ code: one.kind, isProblem: one.severity !== "warning", detail: one.text })),
    ];
    const logsAll = clock.nowMs() - this.#loggedAllMs >= LOG_AGAIN_MS;
    if (logsAll) this.#loggedAllMs = clock.nowMs();
    for (const { code, isProblem, detail } of findings)
      if (logsAll || !this.findings.some((known) => known.detail === detail))
        logger[isProblem ? "error" : "warn"]({ ...fields, detail }, MESSAGES[code] ?? "certificate may be rejected");
    this.findings = findings.map((finding) => ({ listener: fields.listener, ...finding }));
  }

  #checkTrustStore(): void {
    const { world, use } = this;
    if (use.tls.clients === "none" && !use.nodeRoles().isServer) return;
    for (const detail of trustStoreWarnings(this.material, world.clock.wallMs()))
      world.logger.warn({ listener: use.name, detail }, "certificates from a trusted CA may be rejected");
  }
}

const MESSAGES: { readonly [code: string]: string } = {
  rejected: "new certificates are invalid: still using the old ones",
  "expires-soon": "certificate expires soon",
  validity: "certificate has expired or is not valid yet",
  host: "certificate does not match the advertised host",
};
