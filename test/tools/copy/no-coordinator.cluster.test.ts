/** A target with fewer brokers than its offsets topic needs, in a copy and in a restore. */
import { expect, test, vi } from "vitest";
import { restore } from "../../../src/tools/backup/restore/restore.js";
import type { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { copy } from "../../../src/tools/copy/copy.js";
import {
  FindCoordinatorRequest,
  FindCoordinatorResponse,
} from "../../../src/protocol/wire/messages/10-find-coordinator.js";
import { errorCode } from "../../../src/protocol/wire/errors.js";
import { withClient } from "../../broker/server/client.js";
import { valuesOf } from "../../testing/kit/stage.js";
import { follow } from "../backup/restore-stage.js";
import { typed } from "../backup/shell.js";
import { backedUp, commitAt, emptyCluster, offsetsIn, silentLine, stage } from "../backup/stage.js";
import { copied, disguise, refusalOf } from "./stage.js";

const CAUSE = "offsets.topic.replication.factor is 3, but only 1 broker is alive";
const oneNode = () =>
  emptyCluster({ nodes: 1, settings: { "offsets.topic.replication.factor": 3, "default.replication.factor": 1 } });

async function withGroup() {
  const { source, store, send } = await stage({ nodes: 1 });
  await send(["a", "b"]);
  await commitAt(source, "billing", 1);
  return { source, store };
}

/** Once the cause has been reported, the clock jumps ahead so that the command times out. */
function impatientLine({ connectOptions: { clock } }: KafkaClient) {
  const line = silentLine();
  const nowMs = clock.nowMs.bind(clock);
  vi.spyOn(clock, "nowMs").mockImplementation(() => nowMs() + (line.warnings.join().includes(CAUSE) ? 120_000 : 0));
  return line;
}

test("a copy reports the cause before it waits, and then reports that the records were copied", async () => {
  const [{ source }, target] = [await withGroup(), await oneNode()];
  const options = { topics: ["orders"], groups: null, final: true, isStopped: () => false };
  const message = await withClient(source, (from) =>
    withClient(target, async (to) => {
      const line = impatientLine(to);
      const refusal = await refusalOf(copy({ source: from, target: to }, options, line));
      expect(line.warnings).toContainEqual(expect.stringMatching(`^target: .*${CAUSE}.*--no-groups`));
      return refusal;
    }),
  );
  expect(message).toMatch(new RegExp(`^target: .*${CAUSE}.*\n.*the records were copied`));
  expect(await valuesOf(target)).toEqual(["a", "b"]);
  const again = `kontiki copy --from ${source.bootstrap.join(",")} --topic orders --final`;
  expect((await typed(`${again} ${/--no-\w+/.exec(message)?.[0]}`, target)).code).toBe(0);
});

test("a restore reports the cause before it waits, and suggests a command that omits groups", async () => {
  const [{ source, store }, target] = [await withGroup(), await oneNode()];
  await backedUp(source, store);
  let message = "";
  for (const dryRun of [true, false])
    await withClient(target, async (client) => {
      const line = impatientLine(client);
      message = await refusalOf(restore(client, store, { topics: null, dryRun }, line));
      expect(line.warnings).toEqual([expect.stringMatching(`${CAUSE}.*--without groups`)]);
      expect(message).toMatch(new RegExp(`^nothing was restored: .*${CAUSE}`));
    });
  await follow(message, target);
  expect(await valuesOf(target)).toEqual(["a", "b"]);
});

test("a copy or restore waits for brokers that are still starting", async () => {
  const [{ source }, target] = [await withGroup(), await emptyCluster({ nodes: 1 })];
  const refusal = {
    errorCode: errorCode("COORDINATOR_NOT_AVAILABLE"),
    errorMessage: `The topic of committed offsets cannot be created: ${CAUSE}.`,
  };
  let refusals = 3;
  disguise(target)(FindCoordinatorRequest, FindCoordinatorResponse, (answer) =>
    refusals-- > 0 ? { ...answer, coordinators: answer.coordinators.map((one) => ({ ...one, ...refusal })) } : answer,
  );
  const { exitCode, warnings } = await copied({ source, target }, { final: true });
  expect([exitCode, warnings.filter((one) => one.includes(CAUSE)).length]).toEqual([0, 1]);
  expect(await offsetsIn(target)).toEqual({ "billing orders-0": 1 });
});
