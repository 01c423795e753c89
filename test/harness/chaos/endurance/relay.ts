/** `relay.js HOST ROUND_TRIP_MS` runs in a node's network namespace, and delays all traffic from other nodes. */
import { FarRelay } from "../../../platform/host/far-relay.js";
import { RELAYED_PORTS } from "./settings.js";

const [host, roundTripMs] = process.argv.slice(2);
for (const port of Object.values(RELAYED_PORTS))
  void FarRelay.start({ roundTripMs: Number(roundTripMs) }, () => port, port, host);
