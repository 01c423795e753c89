/**
 * Versions of Node that a server should not use: unsupported ones, and those with vulnerabilities in HTTP/2, which
 * nodes use among themselves. A peer can make those send freed memory, or exhaust their memory (CVE-2026-123866,
 * CVE-2026-56846, CVE-2026-56848).
 */

/** The first fixed release of the supported line. */
const FIXED = [26, 13, 1];

/** The version in the container image. */
export const RECOMMENDED = "26.15.1";

/**
 * @param version as `process.version` has it
 * @param components Bun and Deno report a version of Node, but have their own HTTP/2
 * @returns the release to upgrade to; null if the version is fine
 */
export function releaseToUse(version: string, components: object = process.versions): string | null {
  if ("bun" in components || "deno" in components) return null;
  const parts = version.replace(/^v/, "").split(/[.-]/).map(Number);
  const difference = FIXED.map((fixed, i) => (parts[i] ?? 0) - fixed).find((one) => one !== 0) ?? 0;
  return difference >= 0 ? null : RECOMMENDED;
}
