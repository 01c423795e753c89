/**
 * A spare cluster of one node restores a topic from the bucket of the running cluster. It writes records, lets the
 * inherited ones expire, and sometimes deletes the topic. Its node is killed when the fault ends.
 */
import { incrementalAlterConfigs } from "../../../client/admin/configs.js";
import { deleteTopics } from "../../../client/admin/topics.js";
import { withClusterClient } from "../../../client/cluster/cluster-client.js";
import { UserError } from "../../../client/cluster/errors.js";
import { KafkaClient } from "../../../client/cluster/kafka-client.js";
import { writeRecord } from "../../../client/producer/write-record.js";
import { clusterKeyOf } from "../../../controller/metadata/tier-table.js";
import type { World } from "../../../platform/world/world.js";
import type { RestoredTopic } from "../../../tools/tier/format-restore-report.js";
import { restoreTieredTopics } from "../../../tools/tier/restore-tiered-topics.js";
import { BROKER_PORT, CONTROLLER_PORT, DATA, SimNode } from "../cluster/node.js";
import type { Plan } from "../plan/plan-schema.js";
import { SPARE_MACHINE, textOf } from "../run-types.js";
import { drawn, type FaultContext, type FaultInjector } from "./fault-context.js";

const RETRY_MS = 500;
const REQUEST_MS = 10_000;
const RECORDS = 4;
/** A write of the killed node has taken effect by then, even if it was both delayed and late. */
const LAST_WRITE_MS = 10_000;

export const restoreRehearsal: FaultInjector = {
  effects: ["restored"],
  draw: drawn(8_000, 20_000, (_, ids) => ids),
  inject(stage) {
    const { sim, run } = stage;
    const name = `${SPARE_MACHINE}${sim.machines.length}`;
    const machine = sim.machine(name);
    const node = new SimNode(1, machine, settingsOf(name, run.plan));
    const others = sim.onHalt;
    sim.onHalt = (halt) => {
      others(halt);
      if (halt.machine === name && halt.cause !== undefined)
        run.violate("unexplained-fall", `${name} ${halt.role}: ${textOf(halt.cause)}`);
    };
    node.start();
    const world = machine.start({ name: "client" }).world({ role: "client" });
    const rehearsal = new Rehearsal(stage, world, name);
    world.clock.soon(() => world.own(rehearsal.run(), "rehearsing a restore"));
    stage.onEnd(() => {
      machine.crash();
      // No run lasts until a hold expires, so the operator removes them.
      sim.at(sim.nowMs + LAST_WRITE_MS, () => {
        if (rehearsal.clusterId === null) return;
        for (const key of sim.bucket.keys(`${clusterKeyOf(rehearsal.clusterId)}/claims/`))
          sim.bucket.objects.delete(key);
      });
    });
  },
};

function settingsOf(host: string, { settings }: Plan): ReadonlyMap<string, string> {
  return new Map([
    ...Object.entries(settings).filter(([name]) => /remote\.log\.|^log\.retention\.check/.test(name)),
    ["node.id", "1"],
    ["process.roles", "broker,controller"],
    ["controller.quorum.voters", `1@${host}:${CONTROLLER_PORT}`],
    ["controller.listener.names", "CONTROLLER"],
    ["listeners", `PLAINTEXT://${host}:${BROKER_PORT},CONTROLLER://${host}:${CONTROLLER_PORT}`],
    ["listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT"],
    ["log.dirs", DATA],
  ]);
}

class Rehearsal {
  clusterId: string | null = null;

  constructor(
    private readonly stage: FaultContext,
    private readonly world: World,
    private readonly host: string,
  ) {}

  async run(): Promise<void> {
    const { seeded, sim, here } = this.stage;
    const topic = await this.#retry((client) => this.#restore(client));
    sim.tookEffect("restored", ...here);
    for (let i = 0; i < RECORDS; i++) {
      const record = { key: null, value: new TextEncoder().encode("rehearsal"), partition: 0 };
      await this.#retry((client) => writeRecord(client, topic, record));
      await this.world.clock.sleep(RETRY_MS);
    }
    const expiry = { type: "topic", name: topic, configs: [["retention.ms", "1"]] } as const;
    await this.#retry((client) => incrementalAlterConfigs(client, [expiry]));
    if (seeded.chance(0.5)) return;
    await this.world.clock.sleep(seeded.below(4_000));
    await this.#retry((client) => deleteTopics(client, [topic]));
  }

  /** @returns the topic's name, or null if it was not created */
  async #restore(client: KafkaClient): Promise<string | null> {
    const { seeded, run, cluster } = this.stage;
    const image = cluster.nodes.find(({ isReady }) => isReady)?.current?.broker?.coordination.image;
    const { name } = seeded.pick(run.plan.topics);
    const id = image?.topic(name)?.id;
    const source = id === undefined ? undefined : image?.tiers.topics.get(id);
    if (source === undefined || [...source.rows.entries()].every(([, row]) => row.end === 0)) return null;
    this.clusterId ??= (await client.metadata([])).clusterId;
    const config = [
      ["min.insync.replicas", "1"],
      ["segment.ms", "300"],
    ] as const;
    const options = { from: source.prefix, replicas: 1, config, allowMissing: seeded.chance(0.3) };
    const { data } = await withClusterClient(client, (cluster) =>
      restoreTieredTopics({ cluster, show: () => undefined }, [name], options),
    );
    // The command's report is plain data of this type.
    const [report] = (data as { readonly topics: readonly RestoredTopic[] }).topics;
    run.sim.say(this.host, () => `restore: ${JSON.stringify(report)}`);
    if (report?.action !== "create") return null;
    // Unlisted segments fail the command too, but must not excuse a restore that has missed a committed manifest.
    const isIntact = report.errors.length === 0 && report.partitions.every(({ problems }) => problems.length === 0);
    if (isIntact) run.onRestored?.emit({ source, partitions: report.partitions });
    return name;
  }

  /** Faults of the bucket and the network also hit the spare cluster. */
  async #retry<T>(attempt: (client: KafkaClient) => Promise<T | null>): Promise<T> {
    for (;;) {
      try {
        const client = await KafkaClient.connect(this.world, [{ host: this.host, port: BROKER_PORT }], REQUEST_MS);
        const result = await attempt(client).finally(() => client.close());
        if (result !== null) return result;
      } catch (error) {
        if (!(error instanceof UserError)) throw error;
        this.stage.sim.say(this.host, () => error.message);
      }
      await this.world.clock.sleep(RETRY_MS);
    }
  }
}
