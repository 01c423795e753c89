/** Text for a terminal. Clients choose their names, and a control character in one would steer the terminal of whoever looks at the cluster. */

const escaped = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;

/** Keeps line breaks and tabs. The escapes are those of JSON and YAML, so a text in either keeps its meaning. */
export const printable = (text: string): string => text.replace(/[^\P{Cc}\n\t]/gu, escaped);

/** Without line breaks and tabs either. */
export const oneLine = (text: string): string => text.replace(/\p{Cc}/gu, escaped);
