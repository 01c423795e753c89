import { startService } from "./service.js";

const { BROKERS = "127.0.0.1:9092", PORT = "3000" } = process.env;
const service = await startService({ brokers: BROKERS.split(","), port: Number(PORT) });
console.log(`listening on ${service.url}`);
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => service.close());
