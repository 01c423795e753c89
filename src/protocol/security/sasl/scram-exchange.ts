/**
 * The server side of SCRAM (RFC 5802), without channel binding. An unknown user gets a decoy credential, and fails at
 * the same step and with the same message as a user with a wrong password.
 *
 *   client-first  n,,n=user,r=NONCE                 server-first  r=NONCE+OURS,s=salt,i=iterations
 *   client-final  c=biws,r=NONCE+OURS,p=proof       server-final  v=signature
 */
import { isProof, serverSignature, unescapeName, type ScramCredential, type ScramMechanism } from "../scram.js";
import {
  NAME_MAX_LENGTH,
  reject,
  textOf,
  type Exchange,
  type Rejected,
  type Step,
} from "./server-mechanism-interface.js";
import { OTHER_ID } from "./plain.js";

export interface KnownCredential extends ScramCredential {
  /** False for the credential of an unknown user. */
  readonly isReal: boolean;
}

interface Opened {
  readonly user: string;
  readonly credential: KnownCredential;
  /** The forms of the combined nonce that are accepted in the client-final message. */
  readonly nonces: readonly string[];
  /** The channel binding value that the client must send in `c=`. */
  readonly binding: string;
  /** The client-first and server-first messages, which the proof covers. */
  readonly messages: string;
}

const NONCE_MAX_LENGTH = 256;

export class ScramExchange implements Exchange {
  #opened: Opened | null = null;
  #isOver = false;

  constructor(
    readonly mechanism: ScramMechanism,
    readonly parts: {
      /** The server's part of the nonce. It must be printable and contain no comma. */
      readonly nonce: string;
      credentialOf(user: string): KnownCredential;
    },
  ) {}

  take(token: Uint8Array): Step {
    const message = textOf(token);
    if (message === null || this.#isOver) return reject("malformed message", this.#opened?.user ?? null);
    return this.#opened === null ? this.#first(message) : this.#final(message, this.#opened);
  }

  onVerified(): Rejected {
    return reject("no check is pending");
  }

  #first(message: string): Step {
    const [flag, actFor, ...attributes] = message.split(",");
    const [name = "", nonce = "", ...extensions] = attributes;
    if (flag?.startsWith("p=") === true) return reject("channel binding is not supported");
    const isHeader = (flag === "n" || flag === "y") && (actFor === "" || actFor?.startsWith("a=") === true);
    if (!isHeader || !name.startsWith("n=") || !/^r=[\x21-\x2b\x2d-\x7e]+$/.test(nonce))
      return reject("malformed client-first message");
    const user = unescapeName(name.slice(2));
    if (user === null || user === "" || user.length > NAME_MAX_LENGTH) return reject("missing or invalid user name");
    if (nonce.length > NONCE_MAX_LENGTH) return reject("nonce too long", user);
    if (actFor !== "" && unescapeName(actFor.slice(2)) !== user)
      return reject("authorization id differs from the user", user, `Authentication failed: ${OTHER_ID}`);
    if (extensions.includes("tokenauth=true")) return reject("delegation tokens are not supported", user);

    const credential = this.parts.credentialOf(user);
    const whole = `${nonce.slice(2)}${this.parts.nonce}`;
    const salt = Buffer.from(credential.salt).toString("base64");
    const serverFirst = `r=${whole},s=${salt},i=${credential.iterations}`;
    const bare = attributes.join(",");
    const binding = Buffer.from(`${flag},${actFor},`).toString("base64");
    // librdkafka before 2.6.1, and therefore kcat, prepends the client nonce a second time. The server nonce is still
    // included in full, so the proof is equally strong.
    const nonces = [whole, `${nonce.slice(2)}${whole}`];
    this.#opened = { user, credential, nonces, binding, messages: `${bare},${serverFirst}` };
    return { do: "challenge", token: Buffer.from(serverFirst) };
  }

  #final(message: string, { user, credential, nonces, binding, messages }: Opened): Step {
    this.#isOver = true;
    const cut = message.lastIndexOf(",p=");
    const [boundTo, repeated] = message.slice(0, Math.max(cut, 0)).split(",");
    if (cut < 0 || boundTo !== `c=${binding}`) return reject("malformed client-final message", user);
    if (!nonces.some((one) => repeated === `r=${one}`)) return reject("nonce mismatch", user);
    const exchange = `${messages},${message.slice(0, cut)}`;
    const proof = Buffer.from(message.slice(cut + 3), "base64");
    const isRight = isProof(this.mechanism, credential, exchange, proof);
    if (!credential.isReal) return reject("unknown user", user);
    if (!isRight) return reject("wrong password", user);
    const signature = serverSignature(this.mechanism, credential, exchange).toString("base64");
    return { do: "accept", user, token: Buffer.from(`v=${signature}`), untilMs: null };
  }
}
