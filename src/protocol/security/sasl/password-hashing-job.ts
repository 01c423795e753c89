/** A worker thread job that computes a salted password, the only expensive step of authentication. */
import { isScram, saltPassword } from "../scram.js";

export const PASSWORD_JOB = "salt-password";

/** @param password  in UTF-8. @returns the salted password */
export function passwordJob(
  password: Uint8Array,
  { mechanism, salt, iterations }: { readonly [name: string]: string | number | boolean },
): Uint8Array {
  if (typeof mechanism !== "string" || !isScram(mechanism)) throw new Error("the mechanism must be SCRAM");
  const text = Buffer.from(password).toString("utf8");
  return saltPassword(mechanism, text, {
    salt: Buffer.from(String(salt), "base64"),
    iterations: Number(iterations),
  });
}
