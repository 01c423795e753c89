/** Helpers for the generated pages: header line, tables and links. */
import { readFileSync } from "node:fs";
import { join } from "node:path";

export const ROOT = join(__dirname, "../../../..");

export function read(path: string): string {
  return readFileSync(join(ROOT, path), "utf8");
}

/** Joins the non-empty blocks into a page. @param source where to edit the page's content */
export function page(title: string, source: string, blocks: readonly string[]): string {
  const note = `<!-- \`npm run docs\` writes this page from ${source}. -->`;
  return `${[`# ${title}`, note, ...blocks].filter((block) => block !== "").join("\n\n")}\n`;
}

/** Columns are not aligned, so that a longer cell changes one line only. Without rows there is no table. */
export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) => `| ${cells.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |`;
  return rows.length === 0 ? "" : [line(head), line(head.map(() => "---")), ...rows.map(line)].join("\n");
}

export const code = (text: string) => (text.includes("`") ? `\`\` ${text} \`\`` : `\`${text}\``);

export const fenced = (language: string, text: string) => ["```" + language, text, "```"].join("\n");

/** Escapes text that was written for a terminal. */
export const plain = (text: string) => text.replaceAll(/[\\`*<$]|(?<![a-z\d])_|~(?=\S*~)/gi, "\\$&");

/** A link to a heading of the same page. */
export function linkTo(heading: string, text = code(heading)): string {
  const anchor = heading.toLowerCase().replaceAll(/[^\w -]/g, "");
  return `[${text}](#${anchor.replaceAll(" ", "-")})`;
}
