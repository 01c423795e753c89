/** Lenient PEM parser: accepts text around the blocks, Windows line ends, indentation by YAML, and blocks on a single line of a settings file. */

export interface PemBlock {
  /** For instance CERTIFICATE, or EC PRIVATE KEY. */
  readonly label: string;
  /** In canonical form. */
  readonly text: string;
}

const BLOCK = /-----BEGIN ([A-Z0-9 ]+)-----([^]*?)-----END \1-----/g;
/** Of a key with the old encryption: `Proc-Type: 4,ENCRYPTED`. */
const HEADER = /^[A-Za-z-]+:.*$/;

export function pemBlocks(text: string): readonly PemBlock[] {
  const lines = text.includes("\\n") ? text.replaceAll("\\r", "").replaceAll("\\n", "\n") : text;
  return [...lines.matchAll(BLOCK)].map(([, label = "", body = ""]) => {
    const inner = body.split(/\r?\n|\r/).map((line) => line.trim());
    const headers = inner.filter((line) => HEADER.test(line));
    const base64 = inner
      .filter((line) => !HEADER.test(line))
      .join("")
      .replace(/\s/g, "");
    const wrapped = base64.match(/.{1,64}/g) ?? [];
    const whole = [...(headers.length > 0 ? [...headers, ""] : []), ...wrapped];
    return { label, text: [`-----BEGIN ${label}-----`, ...whole, `-----END ${label}-----`, ""].join("\n") };
  });
}
