/** Parses `zookeeper.connect`: `zk1:2181,zk2:2181/chroot`. Errors are one line, and say what to write instead. */
import type { Remote } from "../../../platform/world/network.js";
import { pathError } from "../wire/paths.js";

export const DEFAULT_PORT = 2181;
const EXAMPLE = "zk1:2181,zk2:2181,zk3:2181/kontiki";

export type ConnectString =
  { readonly servers: readonly Remote[]; readonly chroot: string } | { readonly wrong: string };

/** The returned chroot is empty, or a path without a trailing slash. */
export function readConnectString(text: string): ConnectString {
  const plain = text.trim();
  if (plain === "") return { wrong: `no server is specified: write host:port, as in "${EXAMPLE}"` };
  const quoted = /^["'](.*)["']$/.exec(plain)?.[1];
  if (quoted !== undefined) return { wrong: `the value must not be quoted: write only "${quoted}"` };
  const scheme = /^[a-z]+:\/\//i.exec(plain)?.[0];
  if (scheme !== undefined) return { wrong: `the value must not be a URL: write "${plain.slice(scheme.length)}"` };

  const slash = plain.indexOf("/");
  const [hosts, path] = slash < 0 ? [plain, ""] : [plain.slice(0, slash), plain.slice(slash)];
  if (path.includes(","))
    return { wrong: `the chroot must appear once, after the last server: write it as in "${EXAMPLE}"` };
  const fault = path === "" ? null : pathError(path);
  if (fault !== null) {
    const corrected = `/${path
      .split("/")
      .filter((name) => name !== "")
      .join("/")}`;
    const instead = pathError(corrected) === null ? `${hosts}${corrected === "/" ? "" : corrected}` : EXAMPLE;
    return { wrong: `the chroot "${path}" ${fault}: write "${instead}"` };
  }

  const servers: Remote[] = [];
  for (const item of hosts.split(",")) {
    const server = readServer(item.trim());
    if ("wrong" in server) return server;
    servers.push(server);
  }
  return { servers, chroot: path === "/" ? "" : path };
}

function readServer(text: string): Remote | { readonly wrong: string } {
  if (text === "") return { wrong: `a server is missing next to a comma or before the chroot: write "${EXAMPLE}"` };
  if (/\s/.test(text)) return { wrong: `"${text}" contains a space: write commas between servers, as in "${EXAMPLE}"` };
  const parts = /^(?:\[([0-9a-f:.%a-z]+)\]|([^:[\]]+))(?::(.*))?$/i.exec(text);
  if (parts === null) {
    const isAddress = /^[0-9a-f:.]+$/i.test(text) && text.split(":").length > 2;
    return {
      wrong: isAddress
        ? `"${text}" is an IPv6 address: write it in brackets, as in "[::1]:${DEFAULT_PORT}"`
        : `"${text}" is not a server: write host:port, as in "zk1:${DEFAULT_PORT}"`,
    };
  }
  const host = parts[1] ?? parts[2] ?? "";
  if (parts[1] === undefined && !/^[\w.-]+$/.test(host))
    return {
      wrong: `"${text}" contains a character that is invalid in a host name: write host:port, as in "zk1:${DEFAULT_PORT}"`,
    };
  const port = parts[3] === undefined ? DEFAULT_PORT : readPort(parts[3]);
  if (port !== null) return { host, port };
  const [, typed = "", path = ""] = /^(\d+)\\?([a-z][\w.-]*)$/i.exec(parts[3] ?? "") ?? [];
  const instead = readPort(typed) === null ? `${host}:${DEFAULT_PORT}` : `${host}:${typed}/${path}`;
  return { wrong: `"${text}" has no port from 1 to 65535 after its colon: write "${instead}"` };
}

function readPort(text: string): number | null {
  const port = /^\d{1,5}$/.test(text) ? Number(text) : 0;
  return port >= 1 && port <= 65_535 ? port : null;
}
