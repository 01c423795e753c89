/** A client with its own socket that sends any API in any version, as any user. */
import { connect, type Socket } from "node:net";
import { connect as connectTls, type SecureContextOptions } from "node:tls";
import { APIS, type ApiName } from "../../../src/protocol/wire/supported-apis.js";
import { decodeResponse, encodeRequestFrame, FrameSplitter } from "../../../src/protocol/wire/frame.js";
import { expectKnownErrors } from "./error-table.js";
import { anyMessage, type Json } from "../../protocol/wire/vectors.js";

const ENDS_WITHIN_MS = 20_000;

export class WireClient {
  readonly #splitter = new FrameSplitter(1 << 20);
  readonly #waiting: ((frame: Uint8Array | null) => void)[] = [];
  #ended = false;
  #sent = 0;

  private constructor(readonly socket: Socket) {
    socket.on("data", (chunk: Buffer) => {
      for (const frame of this.#splitter.push(chunk)) this.#waiting.shift()?.(frame);
    });
    socket.on("error", () => undefined); // a "close" event follows
    socket.on("close", () => {
      this.#ended = true;
      for (const one of this.#waiting.splice(0)) one(null);
    });
  }

  /** @param secure TLS options (client certificate and trusted CAs), or null for plaintext */
  static open(port: number, secure: SecureContextOptions | null = null): Promise<WireClient> {
    return new Promise((resolve, reject) => {
      const to = { host: "127.0.0.1", port, noDelay: true };
      const ready = () => resolve(new WireClient(socket));
      const socket = secure === null ? connect(to, ready) : connectTls({ ...to, ...secure }, ready);
      socket.once("error", reject);
      socket.setTimeout(ENDS_WITHIN_MS, () => socket.destroy());
    });
  }

  /** Resolves to null if the connection closes without a response. */
  async ask(name: ApiName, version: number, question: object): Promise<Json | null> {
    const api = APIS.find((one) => one.name === name);
    if (api === undefined) throw new Error(`there is no API ${name}`);
    const [request, response] = [anyMessage(api.request), anyMessage(api.response)];
    if (this.#ended) return null;
    const frame = await new Promise<Uint8Array | null>((resolve) => {
      this.#waiting.push(resolve);
      const header = { correlationId: ++this.#sent, clientId: "wire" };
      for (const part of encodeRequestFrame(request, version, header, question)) this.socket.write(part);
    });
    if (frame === null) return null;
    const { body } = decodeResponse(response, version, frame);
    expectKnownErrors(request.key, version, body);
    return body as Json;
  }

  /** @returns the error code of the last response */
  async logIn(user: string, password: string): Promise<number> {
    await this.ask("SaslHandshake", 1, { mechanism: "PLAIN" });
    const answer = await this.ask("SaslAuthenticate", 2, { authBytes: Buffer.from(`\0${user}\0${password}`) });
    return answer?.["errorCode"] as number;
  }

  close(): void {
    this.socket.destroy();
  }
}
