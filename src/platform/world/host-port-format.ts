/** Brackets an IPv6 address, whose last group would otherwise be read as a port. */
export function hostText(host: string): string {
  return host.includes(":") && !host.startsWith("[") ? `[${host}]` : host;
}

export function addressText({ host, port }: { readonly host: string; readonly port: number }): string {
  return `${hostText(host)}:${port}`;
}

/** Parses `host:port`, `[::1]:port` or `host`, with an optional prefix such as `PLAINTEXT://`. Null if invalid. */
export function readAddress(text: string, defaultPort: number): { host: string; port: number } | null {
  const match = /^(?:[A-Za-z][\w+]*:\/\/)?(?:\[(.+)\]|([^:/\s]+))(?::(\d+))?$/.exec(text);
  const port = Number(match?.[3] ?? defaultPort);
  return match === null || port < 1 || port > 65_535 ? null : { host: match[1] ?? match[2] ?? "", port };
}
