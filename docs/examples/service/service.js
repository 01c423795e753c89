import { once } from "node:events";
import { createServer } from "node:http";
import { Kafka, logLevel, Partitioners } from "kafkajs";

const MAX_BODY_BYTES = 64 * 1024;

/** Serves `PUT /orders/ID`, and responds with 201 only after all in-sync replicas have the order. */
export async function startService({ brokers, port = 0, retries = 8 }) {
  const kafka = new Kafka({ clientId: "orders-service", brokers, logLevel: logLevel.NOTHING });
  const producer = kafka.producer({
    createPartitioner: Partitioners.DefaultPartitioner,
    retry: { retries, initialRetryTime: 100 },
  });
  await producer.connect();

  async function handle(request) {
    const id = /^\/orders\/([\w-]+)$/.exec(request.url)?.[1];
    if (id === undefined) return 404;
    if (request.method !== "PUT") return 405;
    if (request.headers["content-length"] === undefined) return 411;
    if (Number(request.headers["content-length"]) > MAX_BODY_BYTES) return 413;

    // A retry can write an order twice. Consumers recognize the duplicate by its key.
    const value = Buffer.concat(await request.toArray());
    await producer.send({ topic: "orders", acks: -1, messages: [{ key: id, value }] });
    return 201;
  }

  const server = createServer(async (request, response) => {
    try {
      response.writeHead(await handle(request)).end();
    } catch (error) {
      console.error(`${request.url} was not confirmed: ${error.message}`);
      response.writeHead(503).end();
    }
  });
  await once(server.listen(port, "127.0.0.1"), "listening");

  return {
    url: `http://127.0.0.1:${server.address().port}`,
    async close() {
      await once(server.close(), "close");
      await producer.disconnect();
    },
  };
}
