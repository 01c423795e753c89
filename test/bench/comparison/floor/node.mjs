/**
 * The floor: a minimal Node program that serves `steady` with Kontiki's guarantee. A record is acknowledged
 * and visible once all three nodes have synced it. This is a reference for measurements, not a broker: leaders are
 * fixed, there is no recovery, and invalid input crashes the process.
 *
 *   node node.mjs ID DIRECTORY PORT:PEER_PORT PORT:PEER_PORT PORT:PEER_PORT
 */
import { respond, serve } from "./kafka.mjs";
import { replicate, startReplication } from "./replication.mjs";
import { commit, openJournal } from "./storage.mjs";
import { listen } from "./wire.mjs";

const [id, dir, ...ports] = process.argv.slice(2);
const nodes = ports.map((pair, i) => ({
  id: i + 1,
  port: Number(pair.split(":")[0]),
  peerPort: Number(pair.split(":")[1]),
}));
if (nodes.length !== 3) throw new Error("the floor has three nodes");
const cluster = { dir, nodes, self: nodes[Number(id) - 1] };
let isPlanned = false;

/** Handles all events of an event loop iteration together. Replication is first, because it is the critical path. */
function endOfTurn() {
  isPlanned = false;
  replicate();
  respond();
  commit();
}

function wake() {
  if (!isPlanned) setImmediate(endOfTurn);
  isPlanned = true;
}

openJournal(dir, (replicas) => {
  for (const replica of replicas) replica.advance();
  wake();
});
startReplication(cluster, wake, () => listen(cluster.self.port, (link) => serve(link, cluster, wake)));
setInterval(wake, 50); // This expires waiting fetches and sends pending high watermarks.
