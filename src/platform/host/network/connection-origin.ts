/** Classifies where a connection comes from, using this machine's interfaces and routes. */
import { existsSync } from "node:fs";
import { BlockList, isIPv6 } from "node:net";
import { networkInterfaces, release } from "node:os";
import type { Origin, Remote } from "../../world/network.js";
import { environment, readTextFile } from "../process/args-env-stdio.js";

export interface Surroundings {
  /** Each interface's subnet, such as `172.17.0.2/16`. */
  readonly subnets: readonly string[];
  /** The gateways of the default routes. */
  readonly gateways: readonly string[];
  /** "desktop" means a VM such as Docker Desktop's, whose proxy relays all external connections. */
  readonly kind: "machine" | "pod" | "container" | "desktop";
}

interface Ends {
  readonly local: Remote;
  readonly remote: Remote;
}

/** Not cached, because a running container can be attached to more networks. */
export function originOf(ends: Ends): Origin {
  return originIn(surroundings(), ends);
}

export function originIn({ subnets, gateways, kind }: Surroundings, { local, remote }: Ends): Origin {
  const isIn = (ranges: readonly string[]) => ranges.some((range) => contains(range, remote.host));
  if (local.host === "") return "unknown"; // the connection has ended
  if (kind === "pod" || isIn(["127.0.0.0/8", "::1"])) return "direct";
  // The proxy for published ports connects from the gateway, or in rootless Podman from the container's own address.
  if (kind !== "machine" && (isIn(gateways) || remote.host === local.host)) return "host";
  if (isIn(subnets)) return "direct";
  return kind === "desktop" ? "host" : "unknown";
}

function contains(range: string, host: string): boolean {
  const [[first = "", bits], [address = ""]] = [range.split("/"), host.split("%")];
  const family = isIPv6(first) ? "ipv6" : "ipv4";
  if (address === "" || isIPv6(address) !== isIPv6(first)) return false;
  const list = new BlockList();
  list.addSubnet(first, Number(bits ?? (family === "ipv6" ? 128 : 32)), family);
  return list.check(address, family);
}

function surroundings(): Surroundings {
  try {
    return {
      subnets: Object.values(networkInterfaces()).flatMap((all = []) => all.flatMap(({ cidr }) => cidr ?? [])),
      gateways: gatewaysIn(readTextFile("/proc/net/route") ?? "", readTextFile("/proc/net/ipv6_route") ?? ""),
      kind: detectEnvironment(),
    };
  } catch {
    return { subnets: [], gateways: [], kind: "machine" }; // a sandbox may forbid these calls
  }
}

/** Whether this process runs under Docker or Podman, outside of Kubernetes. */
export function isInContainer(): boolean {
  return ["container", "desktop"].includes(detectEnvironment());
}

function detectEnvironment(): Surroundings["kind"] {
  if (environment()["KUBERNETES_SERVICE_HOST"] !== undefined) return "pod";
  if (!existsSync("/.dockerenv") && !existsSync("/run/.containerenv")) return "machine";
  return /linuxkit|microsoft|orbstack/i.test(release()) ? "desktop" : "container";
}

/**
 * Linux prints IPv4 addresses in host byte order, which is little-endian on both of the container image's platforms.
 */
export function gatewaysIn(routes: string, routes6: string): readonly string[] {
  const four = [...routes.matchAll(/^\S+\s+0{8}\s+(?!0{8})([0-9A-F]{8})\s/gm)];
  const six = [...routes6.matchAll(/^0{32} 00 0{32} 00 (?!0{32})([0-9a-f]{32}) /gm)];
  return [
    ...four.map(([, hex = ""]) => Buffer.from(hex, "hex").reverse().join(".")),
    ...six.map(([, hex = ""]) => hex.replace(/.{4}(?!$)/g, "$&:")),
  ];
}
