/** Counts SASL authentications on one listener, as Kafka's metrics do. */
export class AuthenticationCounts {
  succeeded = 0;
  failed = 0;
  /** Re-authentications (KIP-368), and how long they took. */
  succeededReauthentications = 0;
  failedReauthentications = 0;
  reauthenticationMs = 0;
  reauthenticationMaxMs = 0;
  /** Connections that were closed because their session had expired. */
  expired = 0;

  renewed(ms: number): void {
    this.succeededReauthentications++;
    this.reauthenticationMs += ms;
    this.reauthenticationMaxMs = Math.max(this.reauthenticationMaxMs, ms);
  }
}
