/**
 * One network namespace per node, joined by a bridge that also hosts the clients. A network fault is a table of packet
 * filter rules in the namespaces of the affected nodes. The rules have counters, because a fault that matched no packet
 * had no effect.
 *
 *     clients ── bridge 10.91.0.254 ──┬── node 1, 10.91.0.1
 *                                     ├── node 2, 10.91.0.2 …
 */
import { command } from "./commands.js";

export const CLIENTS = "10.91.0.254";

export const addressOf = (id: number, inNamespaces: boolean) => (inNamespaces ? `10.91.0.${id}` : `127.91.0.${id}`);

const spaceOf = (id: number) => `/run/netns/node-${id}`;

/** The command prefix that runs a command in the node's network namespace. */
export const nodeSpace = (id: number): readonly string[] => ["nsenter", `--net=${spaceOf(id)}`];

export async function makeNetwork(ids: readonly number[]): Promise<void> {
  const ip = (text: string) => command("ip", text.split(" "));
  await command("mkdir", ["-p", "/run/netns"]);
  // A private tmpfs keeps the namespace names local to this run.
  await command("mount", ["-t", "tmpfs", "tmpfs", "/run/netns"]);
  await ip("link set lo up");
  await ip("link add chaos type bridge");
  await ip(`addr add ${CLIENTS}/24 dev chaos`);
  await ip("link set chaos up");
  for (const id of ids) {
    await ip(`netns add node-${id}`);
    await ip(`link add to-${id} type veth peer name eth0 netns node-${id}`);
    await ip(`link set to-${id} master chaos up`);
    await ip(`-n node-${id} addr add ${addressOf(id, true)}/24 dev eth0`);
    await ip(`-n node-${id} link set eth0 up`);
    await ip(`-n node-${id} link set lo up`);
  }
}

/** Selects packets between a node and other hosts, from the node's point of view. */
export interface Cut {
  readonly node: number;
  readonly from: readonly string[];
  readonly to: readonly string[];
  /** "drop" discards packets silently, and "reset" resets the connection at both ends. */
  readonly how: "drop" | "reset";
  /** The percentage of matching packets that are affected, chosen at random. The default is all of them. */
  readonly percent?: number;
  /** Affects only packets larger than this many bytes. */
  readonly above?: number;
}

/** @returns a function that ends the fault, and returns the number of blocked packets */
export async function cut(cuts: readonly Cut[]): Promise<() => Promise<number>> {
  await Promise.all(
    cuts.map((one) =>
      nft(
        one.node,
        `table inet chaos {
    chain in {
      type filter hook input priority 0
      ${rule("saddr", one.from, one)}
    }
    chain out {
      type filter hook output priority 0
      ${rule("daddr", one.to, one)}
    }
  }`,
      ),
    ),
  );
  return async () => (await Promise.all(cuts.map(({ node }) => heal(node)))).reduce((sum, held) => sum + held, 0);
}

function rule(side: "saddr" | "daddr", addresses: readonly string[], { how, percent = 100, above = 0 }: Cut): string {
  if (addresses.length === 0) return "";
  const which = `ip ${side} { ${addresses.join(", ")} } ${above > 0 ? `meta length > ${above}` : ""} ${percent < 100 ? `numgen random mod 100 < ${percent}` : ""}`;
  return `${which} ${how === "drop" ? "counter drop" : "meta l4proto tcp counter reject with tcp reset"}`;
}

/**
 * Limits a node's inbound and outbound bandwidth.
 * @returns a function that removes the limit, and returns the number of delayed packets
 */
export async function narrow(node: number, kilobits: number): Promise<() => Promise<number>> {
  const ends = [
    { space: ["-n", `node-${node}`], device: "eth0" },
    { space: [], device: `to-${node}` },
  ];
  const both = (words: (device: string) => string) =>
    Promise.all(ends.map(({ space, device }) => command("tc", [...space, ...words(device).split(" ")])));
  await both((device) => `qdisc add dev ${device} root tbf rate ${kilobits}kbit burst 16kb latency 400ms`);
  return async () => {
    const told = await both((device) => `-s qdisc show dev ${device}`);
    await both((device) => `qdisc del dev ${device} root`);
    return told.reduce((sum, text) => sum + Number(/overlimits (\d+)/.exec(text)?.[1] ?? 0), 0);
  };
}

async function heal(node: number): Promise<number> {
  const table = await nft(node, "list table inet chaos");
  await nft(node, "delete table inet chaos");
  return [...table.matchAll(/counter packets (\d+)/g)].reduce((sum, [, packets]) => sum + Number(packets), 0);
}

function nft(node: number, rules: string): Promise<string> {
  const [first = "", ...more] = nodeSpace(node);
  return command(first, [...more, "nft", "-f", "-"], rules);
}
