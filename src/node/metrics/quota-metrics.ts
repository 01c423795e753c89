/**
 * The rates and throttle times of clients with a quota, under the names that Kafka dashboards use. Kafka has a series
 * for every client that has connected, while Kontiki reports only the most recent clients.
 */
import type { ClientQuotas } from "../../broker/server/quotas/client-quotas.js";
import type { Account } from "../../broker/server/quotas/quota-accounts.js";
import type { Clock } from "../../platform/world/clock.js";
import { samples, type Meter } from "../../platform/world/metrics-interface.js";

const CLIENTS_MAX = 500;

const KINDS: readonly {
  readonly quota: Account["kind"];
  readonly type: string;
  readonly rate: string;
  readonly help: string;
}[] = [
  { quota: "producer_byte_rate", type: "produce", rate: "byte_rate", help: "Bytes produced per second" },
  { quota: "consumer_byte_rate", type: "fetch", rate: "byte_rate", help: "Bytes fetched per second" },
  {
    quota: "request_percentage",
    type: "request",
    rate: "request_time",
    help: "Percentage of event loop time spent on requests",
  },
  {
    quota: "controller_mutation_rate",
    type: "controllermutation",
    rate: "mutation_rate",
    help: "Partitions created and deleted per second",
  },
];

export function observeQuotas(meter: Meter, quotas: ClientQuotas, clock: Pick<Clock, "nowMs">): void {
  const accounts = () => (quotas.inForce ? quotas.accounts().slice(0, CLIENTS_MAX) : []);
  for (const { quota, type, rate, help } of KINDS) {
    const observe = (name: string, text: string, of: (account: Account, nowMs: number) => number) =>
      meter.observe(`kafka_server_${type}_${name}`, text, (scrape) => {
        const nowMs = clock.nowMs();
        const mine = scrape.share(accounts).filter(({ kind }) => kind === quota);
        return samples(
          mine.map((account) => {
            const { user, client } = account.sharers;
            return [{ user: user ?? "", client_id: client ?? "" }, of(account, nowMs)];
          }),
        );
      });
    observe(rate, `${help}, for clients that have a quota.`, (account, nowMs) => account.rate.perSecond(nowMs));
    observe(
      "throttle_time",
      "Average throttle time of recently throttled responses, in milliseconds.",
      (account, nowMs) => account.throttled.average(nowMs),
    );
  }
}
