/** The credential of a user that does not exist: the same salt from every node, and keys that match no password. */
import { createHmac } from "node:crypto";
import { hashBytes, ITERATIONS, saltFrom, type ScramMechanism } from "../scram.js";
import type { KnownCredential } from "./scram-server.js";

/** @param secret  known only to the nodes, or clients could distinguish this salt from a real one */
export function decoyCredential(secret: Uint8Array, mechanism: ScramMechanism, user: string): KnownCredential {
  const bytes = (what: string) => createHmac("sha512", secret).update(`${what}/${mechanism}/${user}`).digest();
  const length = hashBytes(mechanism);
  return {
    salt: saltFrom(bytes("salt")),
    iterations: ITERATIONS.min,
    storedKey: bytes("stored").subarray(0, length),
    serverKey: bytes("server").subarray(0, length),
    isReal: false,
  };
}
