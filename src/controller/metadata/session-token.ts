/**
 * Session tokens of replica connections. The controller draws a secret for each registration and keeps it in the registration's
 * record, so every broker reads it from its image. The token that broker A shows to broker B is a keyed hash of A, its
 * registration, and B: B can check it from its image but cannot use it towards C as A's, and it ends with the registration.
 */
import { createHmac, timingSafeEqual } from "node:crypto";
import type { NodeId } from "../../platform/base/ids.js";
import type { ClusterImage } from "./cluster-image.js";

export function sessionToken(image: ClusterImage, from: NodeId, to: NodeId): string | null {
  const broker = image.broker(from);
  return broker === null ? null : signed(broker.secret, { from, brokerEpoch: broker.epoch, to });
}

interface TokenClaim {
  readonly from: NodeId;
  readonly brokerEpoch: bigint;
  readonly to: NodeId;
}

/** What was expected last is kept, as peers send their token with each fetch. */
export class TokenChecks {
  readonly #expected = new Map<
    NodeId,
    { readonly secret: string; readonly claim: TokenClaim; readonly token: Buffer }
  >();

  /** `to` is the broker that checks. Also false while its image does not have that registration yet: the peer retries. */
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
