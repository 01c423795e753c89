/** Parses numbers without a unit. */

/** `1000000`, `1_000_000`, `1,000,000`, `1e6`, `+5`, `1.5`. @returns the number without separators, or null */
export function plainNumber(text: string): string | null {
  if (/^[+-]?\d+(_\d+)*$/.test(text) || /^\d{1,3}(,\d{3}){2,}$/.test(text)) return text.replace(/[_,+]/g, "");
  return /^\d+(\.\d+)?(e\+?\d+)?$/i.test(text) ? text : null;
}

/** The value of a `plainNumber` that is not negative, or null. */
export function parseCount(text: string): number | null {
  const plain = plainNumber(text);
  return plain === null || plain.startsWith("-") ? null : Number(plain);
}
