/** The schema registry on real nodes, while its leader is killed. KONTIKI_KILLS sets the number of kills. */
import { expect, onTestFinished, test } from "vitest";
import { freePorts } from "../../src/platform/host/network/free-ports.js";
import { ProcessCluster, until } from "./cluster.js";

const IDS = [1, 2, 3];
const KILLS = Number(process.env["KONTIKI_KILLS"] ?? 1);
/** Registrations before each kill, and after the last. */
const BETWEEN = 30;

test("six clients register while leaders are killed: no id is assigned twice, and none is lost", async () => {
  const ports = await freePorts(IDS.length);
  const cluster = await ProcessCluster.start(IDS.length, {}, "raft", (id) => ({
    "kontiki.schemas.listener": `127.0.0.1:${ports[id - 1]}`,
  }));
  let isOver = false;
  onTestFinished(() => ((isOver = true), cluster.close()));

  /** Null if the node is down. */
  async function ask(node: number, path: string, schema?: string) {
    const post = { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify({ schema }) };
    try {
      const response = await fetch(`http://127.0.0.1:${ports[node - 1]}${path}`, schema === undefined ? {} : post);
      return { status: response.status, ...((await response.json()) as { id?: number; schema?: string }) };
    } catch {
      return null;
    }
  }

  const acknowledged: { readonly id: number; readonly schema: string }[] = [];
  const misread: unknown[] = [];
  const clients = [...IDS, ...IDS].map(async (home, client) => {
    for (let i = 0; !isOver; i++) {
      const name = `c${client}_${i}`;
      const schema = JSON.stringify({ type: "record", name, fields: [] });
      const id = (await ask(home, `/subjects/${name}-value/versions`, schema))?.id;
      if (id !== undefined) {
        acknowledged.push({ id, schema });
        const read = await ask((home % IDS.length) + 1, `/schemas/ids/${id}`);
        if (read !== null && read.status < 500 && read.schema !== schema) misread.push({ id, read });
      }
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  });
  const progress = (enough = acknowledged.length + BETWEEN) =>
    until(60_000, "schemas are registered", () => acknowledged.length >= enough);
  /** A leader logs the epoch in which it has loaded the registry. */
  const loadedEpoch = (id: number) => {
    const line = cluster.nodes.get(id)?.lines.findLast((one) => one.includes("schema registry loaded"));
    return Number(/"epoch":(\d+)/.exec(line ?? "")?.[1] ?? -1);
  };

  for (let kills = 0; kills < KILLS; kills++) {
    await progress();
    const [leader = 0] = IDS.toSorted((a, b) => loadedEpoch(b) - loadedEpoch(a));
    expect(loadedEpoch(leader)).toBeGreaterThanOrEqual(kills);
    await cluster.kill(leader);
    await progress();
    cluster.launch(leader);
    await cluster.ready();
  }
  isOver = true;
  await Promise.all(clients);

  expect(misread).toEqual([]);
  expect(new Set(acknowledged.map(({ id }) => id)).size).toBe(acknowledged.length);
  await Promise.all(
    IDS.map(async (node) => {
      for (const { id, schema } of acknowledged)
        expect(await ask(node, `/schemas/ids/${id}`)).toMatchObject({ schema });
    }),
  );
});
