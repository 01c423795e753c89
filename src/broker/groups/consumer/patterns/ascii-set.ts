/** Sets of characters. Topic names are ASCII, so nothing above it is needed. */
export type AsciiSet = Uint8Array; // 128 flags (0 or 1), indexed by character code.

export const ASCII = 128;

export function setOf(holds: (code: number) => boolean): AsciiSet {
  return Uint8Array.from({ length: ASCII }, (_, code) => (holds(code) ? 1 : 0));
}

export function rangeSet(first: number, last: number): AsciiSet {
  return setOf((code) => first <= code && code <= last);
}

/** Builds a set from the body of a JavaScript regex character class. */
export function classSet(source: string): AsciiSet {
  const one = new RegExp(`^[${source}]$`, "u");
  return setOf((code) => one.test(String.fromCharCode(code)));
}

export function negated(set: AsciiSet): AsciiSet {
  return set.map((one) => 1 - one);
}

export function united(sets: readonly AsciiSet[]): AsciiSet {
  return setOf((code) => sets.some((set) => set[code] === 1));
}

/** Makes a set case-insensitive. */
export function caseless(set: AsciiSet): AsciiSet {
  return setOf((code) => set[code] === 1 || set[otherCase(code)] === 1);
}

function otherCase(code: number): number {
  return (code >= 65 && code <= 90) || (code >= 97 && code <= 122) ? code ^ 32 : code;
}
