/** Detects metadata coverage points in committed records and in controller responses. */
import type { Probes } from "../probes/probe-observer.js";
import type { Run } from "../run-types.js";
import type { CoveragePoint } from "./rare-scenario-list.js";

const REJECTIONS: { readonly [error: string]: CoveragePoint } = {
  INVALID_UPDATE_VERSION: "ISR change refused by compare-and-set",
  FENCED_LEADER_EPOCH: "ISR change refused by compare-and-set",
  STALE_BROKER_EPOCH: "stale broker epoch refused",
  INELIGIBLE_REPLICA: "stale broker epoch refused",
};

export function watchMetadata(run: Run, { metadata, controllers }: Probes): void {
  /** Broker → the process that it registered from. */
  const registered = new Map<number, object | null>();
  const names = new Set<string>();
  let idsGivenBy: number | null = null;

  controllers.onRejected.on(({ error }) => {
    const point = REJECTIONS[error];
    if (point !== undefined) run.cover(point);
  });
  controllers.onProducerIds.on(({ from }) => {
    if (idsGivenBy !== null && idsGivenBy !== from) run.cover("producer ids given by a second controller");
    idsGivenBy = from;
  });
  metadata.onRecord.on(({ record, image }) => {
    if (record.kind === "topic-made") {
      if (names.has(record.name)) run.cover("topic made anew under an old name");
      names.add(record.name);
    }
    if (record.kind === "broker-registered") registered.set(record.id, run.cluster.node(record.id).current);
    if (record.kind !== "broker-changed" || !record.fenced || image.broker(record.id)?.stopping === true) return;
    const { current, isUp } = run.cluster.node(record.id);
    if (isUp && registered.get(record.id) === current) run.cover("living broker fenced");
  });
  metadata.onRow.on(({ before, change, members, batch, image }) => {
    if (change.isr.length > before.isr.length && change.isr.length === before.replicas.length)
      run.cover("ISR shrank and is full again");
    for (const id of [...before.isr, ...before.elr]) {
      if (change.isr.includes(id) || change.elr.includes(id)) continue;
      if (controllers.renewed.has(id)) run.cover("new disk cost a place in the ISR");
      if (controllers.hasLost(id, before)) run.cover("lost records cost a place in the ISR");
    }
    const came = before.adding.filter((id) => !before.removing.includes(id));
    if (came.length > 0 && members.adding.length === 0 && came.every((id) => members.replicas.includes(id)))
      run.cover("replicas reassigned");
    if (came.some((id) => !members.replicas.includes(id))) run.cover("reassignment taken back");
    const { leader } = before;
    if (change.leader === leader || change.leader === null) return;
    if (!change.unclean && before.elr.includes(change.leader) && !before.isr.includes(change.leader))
      run.cover("elected from the ELR");
    const stops =
      leader !== null &&
      (image.broker(leader)?.stopping === true ||
        batch.some((record) => record.kind === "broker-changed" && record.id === leader && record.stopping));
    if (stops)
      run.cover(
        run.cluster.node(leader).current?.stopping === true
          ? "leaders moved before a controlled stop"
          : controllers.yielding.has(leader)
            ? "leaders left a disk that hangs"
            : "leaders left a silent broker",
      );
  });
}
