/** IP addresses in quotas and limits. */

const IPV4 = /^(25[0-5]|2[0-4]\d|1?\d?\d)(\.(25[0-5]|2[0-4]\d|1?\d?\d)){3}$/;

/** Normalizes an IP address to the form that connections report. Returns null if it is invalid. */
export function plainAddress(text: string): string | null {
  const plain = text.toLowerCase().replace(/^::ffff:(?=\d+\.)/, "");
  if (IPV4.test(plain)) return plain;
  if (!/^[\da-f:.]+$/.test(plain) || !plain.includes(":")) return null;
  try {
    return new URL(`http://[${plain}]/`).hostname.slice(1, -1);
  } catch {
    return null;
  }
}
