/** Counts the calls that clients have sent to this broker. */
import { samples, type Meter } from "../../platform/world/metrics-interface.js";

export class RegistryMetrics {
  readonly #byStatus = new Map<number, number>();

  constructor(meter: Meter) {
    meter.observe("kontiki_schemas_requests_total", "Requests to the schema registry, by their HTTP status.", () =>
      this.#byStatus.size === 0 ? null : samples([...this.#byStatus].map(([status, count]) => [{ status }, count])),
    );
  }

  count(status: number): void {
    this.#byStatus.set(status, (this.#byStatus.get(status) ?? 0) + 1);
  }
}
