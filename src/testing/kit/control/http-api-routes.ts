/**
 * Maps every test cluster method to an HTTP route. A new method in types.ts does not compile until it has a route here.
 */
import { checkWhole } from "../validate-cluster-options.js";
import type { ActiveFault, BucketFault, Duration, Fault, RecordsOptions, TestBroker, TestCluster } from "../types.js";
import type { Session } from "./fault-and-snapshot-registry.js";

export interface Route {
  readonly method: "GET" | "POST" | "DELETE";
  /** The path, with at most one `{name}` parameter. */
  readonly path: string;
  /**
   * The allowed fields: query parameters for GET, otherwise body fields. With "any", the method validates the names.
   */
  readonly takes: readonly string[] | "any";
  readonly does: string;
  /**
   * @param fields the request fields, of which only the names are validated
   * @param name the value of the path parameter
   */
  run(session: Session, fields: never, name: string): unknown;
}

type Call = keyof TestCluster | `broker.${keyof TestBroker}` | `fault.${keyof ActiveFault}`;
/** Routes that have no corresponding method in the JavaScript API. */
type Extra = "routes" | "start" | "faults" | "snapshots" | "deleteSnapshot" | "topicSettings";

type Line = `${Route["method"]} /${string}`;

function route(line: Line, takes: Route["takes"], does: string, run: Route["run"]): Route {
  const [method, path] = line.split(" ") as [Route["method"], string]; // the `Line` type guarantees this shape
  return { method, path, takes, does, run };
}

function ofCluster<Fields>(
  line: Line,
  takes: Route["takes"],
  does: string,
  run: (cluster: TestCluster, fields: Fields, name: string) => unknown,
): Route {
  return route(line, takes, does, async (session, fields, name) => run(await session.cluster(), fields, name));
}

/** Builds a route that acts on a broker and responds with the broker's resulting state. */
function ofBroker<Fields>(
  line: Line,
  takes: Route["takes"],
  does: string,
  run: (broker: TestBroker, fields: Fields) => unknown,
): Route {
  return route(line, takes, does, async (session, fields, id) => {
    const broker = await session.broker(id);
    await run(broker, fields);
    return brokerView(broker);
  });
}

const brokerView = ({ id, address, state }: TestBroker) => ({ id, address, state });

function clusterView({ bootstrap, bootstrapServers, registry, broker }: TestCluster) {
  const brokers = bootstrap.map((_, i) => brokerView(broker(i + 1)));
  return { bootstrap, bootstrapServers, ...(registry !== "" && { registry }), brokers };
}

const CLUSTER = ofCluster("GET /cluster", [], "addresses and states of the brokers", clusterView);
const BROKER = ofBroker("GET /brokers/{id}", [], "address and state of a broker", () => undefined);

const BY_CALL: { readonly [call in Call | Extra]: Route } = {
  routes: route("GET /", [], "lists all routes", () =>
    Object.fromEntries(
      ROUTES.map(({ method, path, takes, does }) => [
        `${method} ${path}`,
        takes === "any" || takes.length === 0 ? does : `${does}; takes ${takes.join(", ")}`,
      ]),
    ),
  ),
  // `host` and `port` are excluded, because only the user who starts the process may choose the listening interfaces.
  start: route(
    "POST /start",
    ["nodes", "topics", "settings", "clock", "users", "protocol", "schemas", "advertised"],
    "starts a new cluster, replacing the running cluster",
    async (session, options: object) => {
      const given = Object.entries(options).filter(([, value]) => value !== undefined);
      return clusterView(await session.start(Object.fromEntries(given)));
    },
  ),
  close: route(
    "POST /close",
    [],
    "closes the cluster; a 409 response lists the faults that never triggered",
    (session) => session.close(),
  ),
  bootstrap: CLUSTER,
  bootstrapServers: CLUSTER,
  registry: CLUSTER,

  fail: route(
    "POST /faults",
    "any",
    "injects the fault in the request body, and returns its id",
    (session, fault: Fault) => session.fail(fault),
  ),
  faults: route(
    "GET /faults",
    ["struck"],
    "lists all faults, or with struck=0 the faults that never triggered",
    (session, { struck }: { struck?: number }) => {
      if (struck !== undefined) checkWhole("struck", struck, 0, Number.MAX_SAFE_INTEGER);
      return session.faults().filter((one) => one.struck === (struck ?? one.struck));
    },
  ),
  "fault.struck": route("GET /faults/{id}", [], "how many times a fault has triggered", (session, _, id) =>
    session.fault(id),
  ),
  "fault.whenStruck": route(
    "POST /faults/{id}/wait",
    ["times", "timeout"],
    "waits until the fault has triggered; by default once, within 30 s",
    (session, { times, timeout }: { times?: number; timeout?: Duration }, id) => session.whenStruck(id, times, timeout),
  ),
  "fault.clear": route("DELETE /faults/{id}", [], "removes a fault", (session, _, id) => session.clear(id)),

  broker: BROKER,
  "broker.id": BROKER,
  "broker.address": BROKER,
  "broker.state": BROKER,
  "broker.kill": ofBroker(
    "POST /brokers/{id}/kill",
    [],
    "kills the broker, which loses all writes that were not fsynced",
    (one) => one.kill(),
  ),
  "broker.stop": ofBroker("POST /brokers/{id}/stop", [], "shuts the broker down cleanly, as SIGTERM does", (one) =>
    one.stop(),
  ),
  "broker.start": ofBroker("POST /brokers/{id}/start", [], "starts a stopped broker", (one) => one.start()),
  "broker.freeze": ofBroker("POST /brokers/{id}/freeze", [], "freezes the broker, as SIGSTOP does", (one) =>
    one.freeze(),
  ),
  "broker.resume": ofBroker("POST /brokers/{id}/resume", [], "resumes a frozen broker", (one) => one.resume()),
  "broker.cutOffFrom": ofBroker(
    "POST /brokers/{id}/cut-off",
    ["from"],
    "creates a network partition between the broker and the listed brokers (default: all)",
    (one, { from = [] }: { from?: number | number[] }) => one.cutOffFrom(...[from].flat()),
  ),
  "broker.reconnect": ofBroker("POST /brokers/{id}/reconnect", [], "heals the broker's network partition", (one) =>
    one.reconnect(),
  ),

  moveLeader: ofCluster(
    "POST /move-leader",
    ["topic", "partition", "to"],
    "moves the leader of a partition",
    (cluster, { topic, partition, to }: { topic: string; partition: number; to?: number }) => {
      if (typeof topic !== "string" || partition === undefined)
        throw new TypeError('moveLeader: requires a topic and a partition, as in {"topic": "orders", "partition": 0}');
      return cluster.moveLeader(topic, partition, to);
    },
  ),
  moveCoordinator: ofCluster(
    "POST /move-coordinator",
    ["group", "transactionalId", "to"],
    "moves the coordinator of a group, or of a transactional producer",
    (cluster, { group, transactionalId, to }: { group?: string; transactionalId: string; to?: number }) => {
      if ((group === undefined) === (transactionalId === undefined))
        throw new TypeError("moveCoordinator: requires either group or transactionalId");
      return cluster.moveCoordinator(group ?? { transactionalId }, to);
    },
  ),
  heal: ofCluster("POST /heal", [], "removes all request, broker, network and bucket faults", (cluster) =>
    cluster.heal(),
  ),

  offload: ofCluster(
    "POST /topics/{topic}/offload",
    [],
    "moves all records of a tiered topic to the bucket",
    (cluster, _, topic) => cluster.offload(topic),
  ),
  failBucket: ofCluster(
    "POST /bucket/fault",
    ["outage", "delay"],
    "sets the bucket's fault; an empty body removes it",
    (cluster, fault: BucketFault) => cluster.failBucket(fault),
  ),
  bucketObjects: ofCluster("GET /bucket/objects", [], "keys and sizes of the objects in the bucket", (cluster) =>
    cluster.bucketObjects(),
  ),

  now: ofCluster("GET /now", [], "the brokers' current time, in milliseconds since the Unix epoch", ({ now }) => ({
    now: now(),
  })),
  advance: ofCluster(
    "POST /advance",
    ["duration"],
    "advances the brokers' clock, and runs the timers that are due",
    ({ advance, now }, { duration }: { duration: Duration }) => advance(duration).then(() => ({ now: now() })),
  ),

  snapshot: route("POST /snapshots", [], "takes a snapshot, and returns its id", (session) => session.snapshot()),
  snapshots: route("GET /snapshots", [], "ids and sizes of the snapshots", (session) => session.snapshots()),
  restore: route("POST /snapshots/{id}/restore", [], "restores a snapshot, and removes all faults", (session, _, id) =>
    session.restore(id),
  ),
  deleteSnapshot: route("DELETE /snapshots/{id}", [], "deletes a snapshot", (session, _, id) =>
    session.deleteSnapshot(id),
  ),
  reset: ofCluster("POST /reset", [], "restores the state in which the cluster started", (cluster) => cluster.reset()),
  createTopics: ofCluster(
    "POST /topics",
    "any",
    "creates the topics in the request body, keyed by name",
    (cluster, topics: never) => cluster.createTopics(topics),
  ),

  topics: ofCluster("GET /topics", [], "the names of all topics", (cluster) => cluster.topics()),
  records: ofCluster(
    "GET /topics/{topic}/records",
    ["partition", "isolation", "encoding"],
    "the records of a topic",
    (cluster, options: RecordsOptions, topic) => cluster.records(topic, options),
  ),
  partitions: ofCluster("GET /topics/{topic}/partitions", [], "leaders, replicas and ISRs", (cluster, _, topic) =>
    cluster.partitions(topic),
  ),
  topicSettings: ofCluster("GET /topics/{topic}/settings", [], "the settings of a topic", (cluster, _, topic) =>
    cluster.settings(topic),
  ),
  settings: ofCluster("GET /settings", [], "the settings of the brokers", (cluster) => cluster.settings()),
  groups: ofCluster("GET /groups", [], "groups with their members, offsets and lag", (cluster) => cluster.groups()),

  history: ofCluster("GET /history", [], "the history of client operations and their results", (cluster) =>
    cluster.history(),
  ),
  verify: ofCluster(
    "POST /verify",
    [],
    "checks the history against the cluster's guarantees; a 409 response lists the violations",
    (cluster) => cluster.verify(),
  ),
};

export const ROUTES: readonly Route[] = [...new Set(Object.values(BY_CALL))];
