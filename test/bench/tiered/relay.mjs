/** A process that delays the traffic of a port. It responds to each message with its own port and its byte count. */
import { FarRelay } from "../lib/far-relay.mjs";

const [port, roundTripMs] = process.argv.slice(2).map(Number);
const relay = await FarRelay.start({ roundTripMs }, () => port);
process.on("message", () => process.send({ port: relay.port, bytes: relay.bytes }));
process.on("disconnect", () => process.exit());
