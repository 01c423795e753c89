/**
 * The certificates of one listener or client. They are reloaded when the files change, unless the new files are
 * invalid.
 */
import { X509Certificate } from "node:crypto";
import { errorMessage } from "../../platform/base/cross-realm-type-checks.js";
import { wallMs } from "../../platform/host/disk/read-user-file.js";
import type { TlsMaterial } from "../../platform/world/tls-option-types.js";
import type { World } from "../../platform/world/world.js";
import type { CertificateState, MaterialTest } from "../../protocol/security/listener-security.js";
import {
  decryptStores,
  materialOf,
  readTlsSource,
  sameSource,
  type SettingText,
  type TlsSource,
  truncation,
} from "./tls-material.js";

/** How often files are checked for changes. */
export const POLL_MS = 5_000;
/** Rejected files are tried again, because a certificate that is not valid yet becomes valid without changing. */
const RETRY_MS = 30_000;

export class ReloadingKeyStores {
  /** The content from which `#state.material` was loaded. */
  #source: TlsSource;
  #state: CertificateState;
  #rejected: { readonly source: TlsSource; readonly atMs: number } | null = null;
  /** When `state` last polled the files. Null once a node polls them with `renew`, which also tests them. */
  #polledMs: number | null = wallMs();

  /** @throws SettingsError */
  constructor(private readonly value: SettingText) {
    this.#source = readTlsSource(value);
    this.#state = stateOf(materialOf(this.#source, wallMs()));
  }

  /** Called for each handshake. A client has no timer for its files, so it reloads them here. */
  state(): CertificateState {
    if (this.#polledMs === null || Math.abs(wallMs() - this.#polledMs) < POLL_MS) return this.#state;
    this.#polledMs = wallMs();
    const source = this.#changedSource();
    try {
      if (source !== null) this.#accept(source, materialOf(source, wallMs()));
    } catch (error) {
      this.#reject(source, error);
    }
    return this.#state;
  }

  /** Switches to changed files if they pass the test. Calls must not overlap. */
  async renew(world: Pick<World, "worker">, test: MaterialTest): Promise<void> {
    this.#polledMs = null;
    const source = this.#changedSource();
    if (source === null) return;
    try {
      await decryptStores(world, source);
      const material = materialOf(source, wallMs());
      const reason = truncation(this.#source, source) ?? (await test(material));
      if (reason === null) this.#accept(source, material);
      else this.#reject(source, reason);
    } catch (error) {
      this.#reject(source, error);
    }
  }

  #changedSource(): TlsSource | null {
    try {
      const source = readTlsSource(this.value);
      const rejected = this.#rejected;
      if (rejected !== null && sameSource(source, rejected.source) && Math.abs(wallMs() - rejected.atMs) < RETRY_MS)
        return null;
      if (!sameSource(source, this.#source)) return source;
      if (this.#state.wrong !== null) this.#accept(source, this.#state.material);
    } catch (error) {
      this.#reject(null, error);
    }
    return null;
  }

  #accept(source: TlsSource, material: TlsMaterial): void {
    this.#source = source;
    this.#state = stateOf(material);
    this.#rejected = null;
  }

  /** Treats every error as a rejection of the new files, because file content must never stop a running node. */
  #reject(source: TlsSource | null, error: unknown): void {
    this.#state = { ...this.#state, wrong: errorMessage(error) };
    this.#rejected = source && { source, atMs: wallMs() };
  }
}

function stateOf(material: TlsMaterial): CertificateState {
  const { own } = material;
  return { material, untilMs: own === null ? null : Date.parse(new X509Certificate(own.chain).validTo), wrong: null };
}
