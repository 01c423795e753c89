/**
 * The initial voters of the metadata quorum: listed in `controller.quorum.voters`, or nodes 0 to `kontiki.quorum.size`
 * - 1 at the address pattern `kontiki.quorum.address`, which contains `{id}`.
 */
import { nodeId, type NodeId } from "../platform/base/branded-id-types.js";
import { addressText } from "../platform/world/host-port-format.js";
import { isLoopback, readAddress, type Address } from "./parse-addresses.js";
import { SettingsError, type Settings } from "./settings.js";

export interface Voter extends Address {
  readonly id: NodeId;
}

export interface ExpectedQuorum {
  readonly voters: readonly Voter[];
  readonly controllerAt: (id: NodeId) => Address | null;
}

export interface Self {
  readonly id: NodeId;
  readonly controller: boolean;
  /** The bind address and the advertised address of this node's controller. */
  readonly at: readonly Address[];
}

const VOTERS = "controller.quorum.voters";
const ADDRESS = "kontiki.quorum.address";
const SIZE = "kontiki.quorum.size";

/** @throws SettingsError */
export function readQuorum(settings: Settings, self: Self): ExpectedQuorum {
  if (settings.has(SIZE) || settings.has(ADDRESS)) return byNumber(settings, self);
  const voters = readVoters(settings, self);
  return { voters, controllerAt: (id) => voters.find((one) => one.id === id) ?? null };
}

function byNumber(settings: Settings, self: Self): ExpectedQuorum {
  if (settings.has(VOTERS)) throw new SettingsError(`${VOTERS} and ${SIZE} are mutually exclusive: remove one of them`);
  const pattern = settings.text(ADDRESS) ?? "";
  if (!settings.has(SIZE) || !pattern.includes("{id}"))
    throw new SettingsError(
      `${SIZE} and ${ADDRESS} must be set together: the number of voters, and an address pattern such as host-{id}:port`,
    );
  const at = (id: NodeId): Address => readAddress(pattern.replaceAll("{id}", String(id)), ADDRESS);
  const voters = Array.from({ length: settings.number(SIZE) }, (_, i): Voter => ({ id: nodeId(i), ...at(nodeId(i)) }));
  if (!self.controller && voters.some((one) => one.id === self.id))
    throw new SettingsError(
      `${SIZE}: node ${self.id} is one of the voters but process.roles does not include controller`,
    );
  return { voters, controllerAt: at };
}

function readVoters(settings: Settings, self: Self): readonly Voter[] {
  const voters = settings.list(VOTERS).map((text): Voter => {
    const match = /^(\d+)@(.+)$/.exec(text);
    if (match === null) throw new SettingsError(`${VOTERS}: ${text} must have the form id@host:port`);
    return { id: nodeId(Number(match[1])), ...readAddress(match[2] ?? "", VOTERS, text) };
  });
  if (voters.length === 0) return [aloneByBootstrap(settings, self)];
  if (new Set(voters.map((voter) => voter.id)).size !== voters.length)
    throw new SettingsError(`${VOTERS}: duplicate id`);
  const isVoter = voters.some((voter) => voter.id === self.id);
  if (self.controller && !isVoter)
    throw new SettingsError(
      `${VOTERS}: node ${self.id} has the controller role, but is not in the list. To add a broker, set process.roles=broker. To add a controller, add node ${self.id} as id@host:port on all nodes, and run "kontiki voters set" if the cluster already exists`,
    );
  if (!self.controller && isVoter)
    throw new SettingsError(`${VOTERS}: node ${self.id} is in the list but process.roles does not include controller`);
  return voters;
}

/**
 * Kafka 4 configurations may list only controller addresses, in controller.quorum.bootstrap.servers. If the only
 * address is this node's, it is the sole voter. Bootstrapping a larger quorum requires node ids.
 */
function aloneByBootstrap(settings: Settings, self: Self): Voter {
  const setting = "controller.quorum.bootstrap.servers";
  const servers = settings.list(setting).map((text) => readAddress(text, setting));
  const [server] = servers;
  if (server === undefined)
    throw new SettingsError(`${VOTERS} is required: id@host:port of each controller, separated by commas`);
  const isSelf = self.at.some(
    (own) => own.port === server.port && (isLoopback(server.host) || own.host === server.host),
  );
  if (servers.length === 1 && isSelf) return { id: self.id, ...server };
  const example = servers.map((server, i) => `${i + 1}@${addressText(server)}`).join(",");
  throw new SettingsError(
    `${setting} has no node ids: replace it with ${VOTERS}=${example}, using the node.id of each controller`,
  );
}
