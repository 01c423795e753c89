/**
 * Versions of Node with vulnerabilities in HTTP/2, which nodes use among themselves: a peer can make them send freed
 * memory, or exhaust their memory (CVE-2026-123866, CVE-2026-56846, CVE-2026-56848).
 */

/** The first fixed release of each maintained line. Other lines have reached their end of life, and stay vulnerable. */
const FIXED: readonly (readonly [major: number, minor: number, patch: number])[] = [
  [22, 23, 5],
  [24, 22, 3],
  [26, 13, 1],
];

/** The version in README and in the container image. */
export const RECOMMENDED = "26.15.1";

/**
 * @param version as `process.version` has it
 * @param components Bun and Deno report a version of Node, but have their own HTTP/2
 * @returns the release to upgrade to, of the same line if possible; null if the version is fine
 */
export function releaseToUse(version: string, components: object = process.versions): string | null {
  if ("bun" in components || "deno" in components) return null;
  const [major = 0, minor = 0, patch = 0] = version.replace(/^v/, "").split(/[.-]/).map(Number);
  if (major > Math.max(...FIXED.map(([line]) => line))) return null;
  const fixed = FIXED.find(([line]) => line === major);
  if (fixed === undefined) return RECOMMENDED;
  const [, fixedMinor, fixedPatch] = fixed;
  return minor > fixedMinor || (minor === fixedMinor && patch >= fixedPatch) ? null : fixed.join(".");
}
