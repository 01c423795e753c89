/**
 * Registers schemas and reads them by id. Each client sticks to one broker, so that an isolated broker is still queried
 * for schemas that other brokers have acknowledged.
 */
import { asBuffer } from "../../../protocol/records/batch.js";
import {
  CallRegistryRequest,
  CallRegistryResponse,
} from "../../../protocol/wire/internal/schema-registry-tunnel-api.js";
import type { ClientPlan } from "../plan/plan-schema.js";
import { MetadataCache } from "./metadata-cache.js";
import type { Actor, ClientProcess } from "./client-context.js";

const CALL_MS = 1_500;
const READS_SHARE = 0.5;
const DELETED_SHARE = 0.2;

interface RegistryResponse {
  readonly status: number;
  readonly json: { readonly id?: number; readonly schema?: string };
  readonly broker: string;
  readonly invokedMs: number;
}

export class SchemaRegistrar implements Actor {
  pending: string | null = "its last reads";
  readonly #view: MetadataCache;
  #count = 0;

  constructor(
    readonly body: ClientProcess,
    readonly plan: ClientPlan<"registrar">,
  ) {
    this.#view = new MetadataCache(body);
  }

  async run(): Promise<void> {
    const { world, draws, context, client } = this.body;
    const { nodes, schemaIds } = context;
    const home = nodes[Number(/\d+$/.exec(client)?.[0] ?? 0) % nodes.length] ?? 1;
    const pause = () => world.clock.sleep(draws.around(this.plan.everyMs));
    while (!context.stopping) {
      const newest = schemaIds.at(-1);
      if (newest !== undefined && draws.chance(READS_SHARE)) await this.#read(newest, home);
      else await this.#register(home);
      await pause();
    }
    for (const id of [...schemaIds]) while (!(await this.#read(id, home))) await pause();
    this.pending = null;
  }

  async #register(node: number): Promise<void> {
    const { context, draws, name } = this.body;
    const schema = `${name}-${++this.#count}`.replaceAll(/\W/g, "_");
    const subject = `/subjects/${schema}-value`;
    const text = JSON.stringify({ type: "record", name: schema, fields: [] });
    const response = await this.#call(node, "POST", `${subject}/versions`, JSON.stringify({ schema: text }));
    if (response?.json.id === undefined) return;
    const { id } = response.json;
    const shown = { id, schema, broker: response.broker, invokedMs: response.invokedMs };
    context.add({ f: "schema", shown: { ...shown, step: "registered" } });
    context.schemaIds.push(id);
    await this.#read(id, draws.pick(context.nodes));
    if (!draws.chance(DELETED_SHARE)) return;
    context.add({ f: "schema", shown: { ...shown, step: "deleting" } });
    await this.#call(node, "DELETE", subject);
    await this.#call(node, "DELETE", `${subject}?permanent=true`);
  }

  /** @returns whether the registry returned the schema or "not found" */
  async #read(id: number, node: number): Promise<boolean> {
    const response = await this.#call(node, "GET", `/schemas/ids/${id}`);
    if (response?.status !== 200 && response?.status !== 404) return false;
    const { json, broker, invokedMs } = response;
    const schema = json.schema === undefined ? null : (JSON.parse(json.schema) as { name: string }).name;
    this.body.context.add({ f: "schema", shown: { step: "read", id, schema, broker, invokedMs } });
    return true;
  }

  async #call(node: number, method: string, target: string, body = ""): Promise<RegistryResponse | null> {
    const { context } = this.body;
    const link = await this.#view.live(node);
    if (link === null) return null;
    const invokedMs = context.nowMs();
    const value = { method, target, body: Buffer.from(body) };
    const response = await link.ask(CallRegistryRequest, CallRegistryResponse, 0, value, CALL_MS);
    if (response.ok && response.body.isOff)
      throw new Error("a plan with a registrar must set kontiki.schemas.listener");
    context.tally(response.ok && response.body.status < 500 ? "ok" : "info");
    if (!response.ok) return null;
    const json = JSON.parse(asBuffer(response.body.body).toString()) as RegistryResponse["json"];
    return { status: response.body.status, json, broker: link.broker, invokedMs };
  }
}
