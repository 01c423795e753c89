/** The settings of a plan's share group, for brokers and for the oracle. */
import type { ShareGroup } from "../oracle/share-history.js";
import type { ClientPlan } from "../plan/plan-schema.js";

export type ShareGroupPlan = ClientPlan<"share-group">;

export function shareGroupOf({ group, isolation, deliveryLimit, deadLetters }: ShareGroupPlan): ShareGroup {
  return {
    name: group,
    readCommitted: isolation === "read-committed",
    deliveryLimit,
    deadLetters: deadLetters === undefined ? "none" : deadLetters.copies ? "copies" : "headers",
  };
}

export function shareSettingsOf(plan: ShareGroupPlan): { readonly [name: string]: string } {
  return {
    "share.auto.offset.reset": "earliest",
    "share.isolation.level": plan.isolation.replace("-", "_"),
    "share.record.lock.duration.ms": String(plan.lockMs),
    "share.delivery.count.limit": String(plan.deliveryLimit),
    "share.partition.max.record.locks": String(plan.locksMax),
    ...(plan.deadLetters && {
      "errors.deadletterqueue.topic.name": plan.deadLetters.topic,
      "errors.deadletterqueue.copy.record.enable": String(plan.deadLetters.copies),
    }),
  };
}
