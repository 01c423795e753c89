/** Counts SASL authentications on one listener, as Kafka's metrics do. */
export class AuthenticationCounts {
  succeeded = 0;
  failed = 0;
  /** Re-authentications (KIP-368), and how long they took. */
  succeededAnew = 0;
  failedAnew = 0;
  anewMs = 0;
  anewMaxMs = 0;
  /** Connections that were closed because their session had expired. */
  expired = 0;

  renewed(ms: number): void {
    this.succeededAnew++;
    this.anewMs += ms;
    this.anewMaxMs = Math.max(this.anewMaxMs, ms);
  }
}
