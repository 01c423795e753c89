/** A minimal XML parser for S3 responses. It handles text, entities, and elements that do not nest recursively. */

const ENTITIES: { readonly [name: string]: string } = { amp: "&", lt: "<", gt: ">", quot: '"', apos: "'" };

/** The inner XML of each complete element of that name. */
export function elements(xml: string, name: string): string[] {
  const opening = new RegExp(`<${name}(?:\\s[^<>]*)?/?>`, "g");
  const found: string[] = [];
  for (let tag = opening.exec(xml); tag !== null; tag = opening.exec(xml)) {
    const end = tag[0].endsWith("/>") ? opening.lastIndex : xml.indexOf(`</${name}>`, opening.lastIndex);
    if (end < 0) break;
    found.push(xml.slice(opening.lastIndex, end));
    opening.lastIndex = end;
  }
  return found;
}

/** The text of the first element of that name; empty if there is none. */
export function textOf(xml: string, name: string): string {
  const [inner = ""] = elements(xml, name);
  return inner.replace(/&(?:([a-z]+)|#(\d{1,7}|x[\da-fA-F]{1,6}));/g, (whole, word?: string, number?: string) => {
    if (word !== undefined) return Object.hasOwn(ENTITIES, word) ? (ENTITIES[word] ?? whole) : whole;
    const point = Number(`0${number}`);
    return point <= 0x10ffff ? String.fromCodePoint(point) : whole;
  });
}

export const escaped = (text: string): string => text.replace(/[&<>]/g, (sign) => `&#${sign.charCodeAt(0)};`);
