/** Finds out which ports of a test node serve a client that has no password. Pods run this file, so it is standalone. */
import { once } from "node:events";
import { connect } from "node:net";
import { connect as connectTls } from "node:tls";

const TIMEOUT_MS = 30_000;
const hex = (text) => Buffer.from(text.replaceAll(" ", ""), "hex");

/** Metadata v1 for no topics, with correlation id 7. */
const KAFKA = {
  request: hex("0000000e 0003 0001 00000007 0000 00000000"),
  isServed: (response) => response.length >= 8 && response.readInt32BE(4) === 7,
};
/** Controllers authenticate a peer before HTTP/2 starts, so a SETTINGS frame means that it counts as a node. */
const HTTP2 = {
  request: Buffer.concat([Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"), hex("000000 04 00 00000000")]),
  isServed: (response) => response.length >= 9 && response[0] === 0 && response[3] === 4,
  alpn: ["h2"],
};
const REGISTRY = {
  request: "GET /subjects HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n",
  isServed: (response) => response.includes("HTTP/1.1 200"),
};
const PROTOCOLS = { 9093: HTTP2, 8082: REGISTRY };

/** @throws if nothing listens or responds: that does not show that the port is protected */
async function isServed(address, protocol, tls) {
  const plain = connect(address);
  await once(plain, "connect");
  const socket =
    tls === null
      ? plain
      : connectTls({ socket: plain, rejectUnauthorized: false, ALPNProtocols: protocol.alpn, ...tls });
  return new Promise((resolve, reject) => {
    let response = Buffer.alloc(0);
    socket.setTimeout(TIMEOUT_MS, () => reject(new Error(`no response from port ${address.port}`)));
    socket.on("data", (bytes) => {
      response = Buffer.concat([response, bytes]);
      if (protocol.isServed(response)) resolve(true);
    });
    socket.on("error", () => resolve(false));
    socket.on("close", () => resolve(false));
    socket.write(protocol.request);
  }).finally(() => socket.destroy());
}

/** `ports` are the chart's; `actual` maps them if the node uses others; `certificate` has the keys of a TLS Secret. */
export async function openPorts({ host, ports, actual = {}, certificate = {} }) {
  const tls = { cert: certificate["tls.crt"], key: certificate["tls.key"] };
  const open = [];
  for (const port of ports) {
    const [address, protocol] = [{ host, port: actual[port] ?? port }, PROTOCOLS[port] ?? KAFKA];
    if ((await isServed(address, protocol, null)) || (await isServed(address, protocol, tls))) open.push(port);
  }
  return open;
}
