/** Whether a certificate is for an advertised host name, checked as clients do. */
import { X509Certificate } from "node:crypto";
import { isIP } from "node:net";

/** @param chain PEM, the node's certificate first. @returns the names it is for, if `host` is not among them; otherwise null */
export function otherNamesOf(chain: string, host: string): string | null {
  const certificate = new X509Certificate(chain);
  const found = isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host);
  return found === undefined ? (certificate.subjectAltName ?? certificate.subject) : null;
}
