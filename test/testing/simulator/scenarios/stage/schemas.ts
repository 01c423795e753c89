/**
 * Schema registry steps: calls to the broker that the scenario names, and writes to the registry's topic by another
 * program.
 */
import { buildBatch, type BatchOptions } from "../../../../../src/protocol/records/build-batch.js";
import { messagesOf } from "../../../../../src/protocol/wire/supported-apis.js";
import { DATA } from "../../../../../src/testing/simulator/cluster/node.js";
import { type Client, errorOf } from "./client.js";
import type { Epoch } from "./transactions.js";

export const SCHEMAS = "_schemas";
const CALL_MS = 40_000;

export const avro = (name: string, doc = "") => JSON.stringify({ type: "record", name, doc, fields: [] });

interface Said {
  readonly status: number;
  readonly id?: number;
  readonly schema?: string;
  readonly message?: string;
}

export function schemas(client: Client) {
  const { stage, begin, end } = client;
  const leaderOf = (topic: string) => stage.probes.metadata.image.topic(topic)?.partition(0)?.leader ?? 0;

  const beginCall = (at: number, method: string, target: string, body = "") =>
    begin(`${method} ${target}`, async (): Promise<Said> => {
      const { request, response } = messagesOf("CallRegistry");
      const value = { method, target, body: Buffer.from(body) };
      const answer = await client.newLine().ask(at, request, response, 0, value, CALL_MS);
      if (!answer.ok) throw new Error(answer.why);
      const json: unknown = JSON.parse(Buffer.from(answer.body.body).toString());
      return { ...(Array.isArray(json) ? { list: json } : (json as object)), status: answer.body.status };
    });
  const call = (...what: Parameters<typeof beginCall>) => end(`${what[1]} ${what[2]}`, beginCall(...what));

  async function addToTransaction({ id, epoch }: Epoch): Promise<true | null> {
    const { request, response } = messagesOf("AddPartitionsToTxn");
    const answer = await client.ask(leaderOf("__transaction_state"), request, response, 3, {
      v3AndBelowTransactionalId: "x",
      v3AndBelowProducerId: id,
      v3AndBelowProducerEpoch: epoch,
      v3AndBelowTopics: [{ name: SCHEMAS, partitions: [0] }],
    });
    const code = answer.ok && answer.body.resultsByTopicV3AndBelow[0]?.resultsByPartition[0]?.partitionErrorCode;
    return code === 0 || null;
  }

  return {
    beginCall,
    call,
    leader: () => leaderOf(SCHEMAS),
    /** Whether the node's log of the schemas topic contains the text. */
    isStored(id: number, text: string): boolean {
      const folder = stage.cluster.node(id).machine.disk.tree.find(`${DATA}/${SCHEMAS}-0`);
      return [...(folder?.kind === "directory" ? folder.entries : [])].some(
        ([name, file]) => name.endsWith(".log") && file.kind === "file" && Buffer.from(file.peek()).includes(text),
      );
    },
    register: (at: number, name: string, doc?: string) =>
      call(at, "POST", `/subjects/${name}-value/versions`, JSON.stringify({ schema: avro(name, doc) })),

    /** A record as Confluent's registry writes it. */
    writeForeign: (
      name: string,
      id: number,
      { ageMs = 0, as }: { readonly ageMs?: number; readonly as?: Epoch & { readonly sequence: number } } = {},
    ): Promise<string> =>
      end(
        `${name} is written`,
        begin(`writing ${name}`, async () => {
          if (as !== undefined) await client.insist(() => addToTransaction(as));
          const subject = `${name}-value`;
          const key = Buffer.from(JSON.stringify({ keytype: "SCHEMA", subject, version: 1, magic: 1 }));
          const value = Buffer.from(JSON.stringify({ subject, version: 1, id, schema: avro(name), deleted: false }));
          const options: BatchOptions = as === undefined ? {} : { transactional: true, producer: as };
          const records = buildBatch([{ key, value, timestamp: client.world.clock.wallMs() - ageMs }], options);
          const { request, response } = messagesOf("Produce");
          const answer = await client.ask(leaderOf(SCHEMAS), request, response, 9, {
            transactionalId: as === undefined ? null : "x",
            acks: -1,
            timeoutMs: 5_000,
            topicData: [{ name: SCHEMAS, partitionData: [{ index: 0, records }] }],
          });
          return errorOf(answer, (body) => body.responses[0]?.partitionResponses[0]?.errorCode);
        }),
      ),
  };
}
