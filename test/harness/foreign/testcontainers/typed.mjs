/** Type-checked against the real declarations of testcontainers, and never run. */
import { KontikiContainer } from "kontiki/testcontainers";

const container = new KontikiContainer("kontiki", { nodes: 3 }).withStartupTimeout(1_000).withReuse();
const kafka = await container.start();
/** @type {[import("testcontainers").TestContainer, import("testcontainers").StartedTestContainer]} */
export const fits = [container, kafka];
/** @type {number} */
export const struck = await (await kafka.fail({ api: "Produce", drop: true })).struck();
await kafka.restore(await kafka.snapshot());
await kafka.stop({ remove: false });
// @ts-expect-error: ports are mapped
new KontikiContainer("kontiki", { port: 9092 });
