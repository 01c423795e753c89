/**
 * Draws the brokers above the ZooKeeper ensemble, with the controller and its epoch, the server that each broker is
 * connected to, and the controller and broker znodes.
 */
import { listed } from "../../platform/format/lists.js";
import type { Znodes, ZooKeeperMoment, ZooKeeperServer } from "../../protocol/reports/quorum-view-types.js";
import { DRAWN_MAX, nodeDisc, notDrawn, RADIUS } from "./node-circle.js";
import {
  arrow,
  arrowHead,
  box,
  type Key,
  legend,
  line,
  type Picture,
  picture,
  plate,
  type Point,
  shape,
  type Shapes,
  text,
} from "./svg.js";
import { ABSENCES, absences, capital, idsOf, named } from "./caption-text.js";

const COLUMN = 113;
const BROKER_Y = 92;
const ENSEMBLE_Y = 196;
const SERVER = { width: 102, height: 72 };
const NAME_MAX = 15;

const KEYS: readonly Key[] = [
  [({ x, y }) => arrow({ x: x - 12, y }, { x: x + 12, y }, "entries"), "pushed metadata"],
  [({ x, y }) => line({ x: x - 12, y }, { x: x + 12, y }, "session"), "connection of a session"],
];

type Broker = ZooKeeperMoment["brokers"][number];

export function zookeeperNodes(moment: ZooKeeperMoment): Picture {
  const [brokers, servers] = [moment.brokers.slice(0, DRAWN_MAX), moment.servers.slice(0, DRAWN_MAX)];
  const width = COLUMN * Math.max(3, brokers.length, servers.length) + 1;
  const column = (i: number, count: number) => (width * (i + 0.5)) / count;
  const brokerAt = (broker: Broker): Point => ({ x: column(brokers.indexOf(broker), brokers.length), y: BROKER_Y });
  const serverAt = (i: number): Point => ({ x: 4 + ((width - 8) * (i + 0.5)) / servers.length, y: ENSEMBLE_Y + 10 });
  const znodesY = ENSEMBLE_Y + SERVER.height + 32;
  const bottom = znodesY + 66;
  const keys = legend(KEYS, bottom + 8, width);
  const pushes = brokers.flatMap((from) =>
    brokers.filter((to) => follows(to, from)).map((to) => push(brokerAt(from), brokerAt(to))),
  );
  const sessions = brokers.map((broker) => {
    const server = broker.state?.server ?? null;
    const from = { x: brokerAt(broker).x, y: BROKER_Y + RADIUS };
    if (server !== null && server < servers.length) return line(from, serverAt(server), "session");
    const remark = sessionRemark(broker, moment.znodes);
    return remark === null ? [] : plate({ x: from.x, y: from.y + 16 }, "harm", remark);
  });
  return picture({ width, height: keys.bottom }, zookeeperSentence(moment), [
    box({ x: 1, y: ENSEMBLE_Y, width: width - 2, height: bottom - ENSEMBLE_Y }, "ensemble", 8),
    pushes,
    sessions,
    brokers.map((broker) => disc(broker, brokerAt(broker))),
    servers.map((server, i) => serverBox(server, serverAt(i))),
    znodeRows(moment.znodes, znodesY),
    keys.shapes,
  ]);
}

function follows(broker: Broker, controller: Broker): boolean {
  if (broker === controller || broker.absence !== null || controller.absence !== null) return false;
  return controller.state?.role === "controller" && broker.state?.epoch === controller.state.epoch;
}

/** Returns the session status label for a broker that has no known ZooKeeper connection. */
function sessionRemark({ id, state }: Broker, znodes: Znodes | null): string | null {
  if (znodes === null) return state === null ? null : "not connected";
  return znodes.brokers.includes(id) ? "session alive" : "no session";
}

function push(from: Point, to: Point): Shapes {
  const side = Math.sign(to.x - from.x);
  const [start, end] = [
    { x: from.x + side * 14, y: from.y - RADIUS - 3 },
    { x: to.x - side * 10, y: to.y - RADIUS - 1 },
  ];
  const top = { x: (from.x + to.x) / 2, y: start.y - Math.min(80, Math.abs(to.x - from.x) * 0.33) };
  const d = `M${start.x} ${start.y}Q${top.x} ${top.y} ${end.x} ${end.y}`;
  return shape("g", { class: "arrow entries" }, shape("path", { d, class: "shaft" }), arrowHead(top, end));
}

function disc({ id, absence, state, isFenced }: Broker, at: Point): Shapes {
  const role = absence ?? state?.role ?? "unknown";
  return nodeDisc(at, role, {
    name: `Broker ${id}`,
    detail: state === null ? "epoch ?" : `epoch ${state.epoch}`,
    ...(role === "broker" ? { role: "follows" } : {}),
    ...(isFenced === true && (role === "broker" || role === "unknown") ? { role: "fenced" } : {}),
  });
}

function serverBox({ name, absence, mode, zxid }: ZooKeeperServer, { x, y }: Point): Shapes {
  const role = absence ?? (mode === "looking" ? "candidate" : (mode ?? "unknown"));
  return shape(
    "g",
    { class: `is-${role}` },
    shape("title", {}, name),
    box({ x: x - SERVER.width / 2, y, ...SERVER }, "body", 6),
    text(
      { x, y: y + 17 },
      name.length > 10 ? "middle tiny" : "middle name",
      name.length > NAME_MAX ? `${name.slice(0, 8)}\u2026${name.slice(-6)}` : name,
    ),
    text({ x, y: y + 33 }, "middle", absence === null ? (mode ?? "role unknown") : ABSENCES[absence]),
    text({ x, y: y + 49 }, "middle tiny", zxid === null ? "zxid" : `epoch ${zxid.epoch}, zxid`),
    text({ x, y: y + 64 }, "middle tiny", zxid === null ? "unknown" : zxidText(zxid)),
  );
}

/** Formats a zxid as ZooKeeper does. */
function zxidText({ epoch, counter }: NonNullable<ZooKeeperServer["zxid"]>): string {
  return `0x${epoch.toString(16)}${counter.toString(16).padStart(8, "0")}`;
}

function znodeRows(znodes: Znodes | null, top: number): Shapes {
  const ids = znodes?.brokers ?? [];
  const rows = [
    ["/controller", znodes?.controller == null ? "does not exist" : `broker ${znodes.controller}`],
    ["/controller_epoch", String(znodes?.epoch)],
    ["/brokers/ids", ids.length === 0 ? "empty" : ids.length > DRAWN_MAX ? `${ids.length} brokers` : ids.join(", ")],
  ] as const;
  return [
    text({ x: 12, y: top }, "name", "Znodes"),
    rows.map(([path, value], i) => [
      text({ x: 12, y: top + 19 + i * 18 }, "path", path),
      text({ x: 160, y: top + 19 + i * 18 }, znodes === null ? "faint" : "", znodes === null ? "unknown" : value),
    ]),
  ];
}

function zookeeperSentence({ brokers, servers, znodes }: ZooKeeperMoment): string {
  const running = brokers.flatMap(({ id, absence, state }) =>
    absence === null && state !== null ? [{ id, ...state }] : [],
  );
  const claims = running.filter(({ role }) => role !== "broker");
  const holder = brokers.find(({ id }) => id === znodes?.controller);
  const leader = servers.find(({ mode, absence }) => mode === "leader" && absence === null);
  const unconnected = idsOf(running.filter(({ server }) => server === null));
  const away = servers.filter(({ absence }) => absence !== null).map(({ name }) => name);
  return [
    ...claims.map(({ id, role, epoch }) =>
      znodes !== null && (znodes.controller !== id || znodes.epoch !== epoch)
        ? `Broker ${id} still acts as the controller, in the old epoch ${epoch}.`
        : `Broker ${id} is the controller in epoch ${epoch}${role === "loading" ? ", and is still loading the metadata" : ""}.`,
    ),
    ...(claims.length === 0 ? ["No controller is known to be active."] : []),
    ...absences("Broker", brokers),
    ...(holder !== undefined && holder.absence !== null
      ? [`/controller still names broker ${holder.id}, whose session has not expired yet.`]
      : []),
    ...(unconnected.length === 0 ? [] : [`${capital(named("broker", unconnected))}: no connection to ZooKeeper.`]),
    ...(znodes === null
      ? ["The znodes are unknown."]
      : znodes.brokers.length === 0
        ? []
        : [`Sessions: ${named("broker", znodes.brokers)}.`]),
    leader === undefined
      ? servers.every(({ mode }) => mode === null)
        ? "The roles of the servers are unknown."
        : "The ensemble has no running leader."
      : `Server ${leader.name} leads the ensemble${leader.zxid === null ? "" : ` in its epoch ${leader.zxid.epoch}`}.`,
    ...(away.length === 0 ? [] : [`Absent from the ensemble: ${listed(away)}.`]),
    ...notDrawn("brokers", brokers.length),
  ].join(" ");
}
