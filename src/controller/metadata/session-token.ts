/**
 * Session tokens authenticate connections between brokers. The controller stores a random secret in each registration
 * record, so every broker has it in its image. The token that broker A presents to broker B is an HMAC of A's id, A's
 * epoch and B's id. B can verify the token but cannot replay it to broker C, and it expires with the registration.
 */
import { createHmac, timingSafeEqual } from "node:crypto";
import type { NodeId } from "../../platform/base/branded-id-types.js";
import type { ClusterImage } from "./image-implementation.js";

export function sessionToken(image: ClusterImage, from: NodeId, to: NodeId): string | null {
  const broker = image.broker(from);
  return broker === null ? null : signed(broker.secret, { from, brokerEpoch: broker.epoch, to });
}

/** Signs a statement of a broker. The prefix keeps a signature from being a valid session token. */
export function statementSignature(image: ClusterImage, by: NodeId, statement: string): string | null {
  const broker = image.broker(by);
  return broker && createHmac("sha256", broker.secret).update(`kontiki-statement/1/${statement}`).digest("hex");
}

interface TokenClaim {
  readonly from: NodeId;
  readonly brokerEpoch: bigint;
  readonly to: NodeId;
}

/** Caches each peer's expected token, because peers send their token with every fetch. */
export class SessionTokenVerifier {
  readonly #expected = new Map<
    NodeId,
    { readonly secret: string; readonly claim: TokenClaim; readonly token: Buffer }
  >();

  /**
   * `claim.to` is this broker. Also returns false if the image lacks the registration so far; the peer then retries.
   */
  check(image: ClusterImage, claim: TokenClaim, token: string): boolean {
    const broker = image.broker(claim.from);
    if (broker === null || broker.epoch !== claim.brokerEpoch) return false;
    let expected = this.#expected.get(claim.from);
    if (
      expected === undefined ||
      expected.secret !== broker.secret ||
      expected.claim.brokerEpoch !== claim.brokerEpoch ||
      expected.claim.to !== claim.to
    ) {
      expected = { secret: broker.secret, claim, token: Buffer.from(signed(broker.secret, claim)) };
      this.#expected.set(claim.from, expected);
    }
    const shown = Buffer.from(token);
    return shown.length === expected.token.length && timingSafeEqual(shown, expected.token);
  }
}

function signed(secret: string, claim: TokenClaim): string {
  return createHmac("sha256", secret)
    .update(`kontiki-replica/1/${claim.from}/${claim.brokerEpoch}/${claim.to}`)
    .digest("base64url");
}
