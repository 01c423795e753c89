/** Splits a command line as shells do, without expanding anything. */

export interface Typed {
  /** The unquoted words. The last is the word at the cursor, and is empty after a space. */
  readonly words: readonly string[];
  /** Whether the line ends within quotes. */
  readonly isQuoted: boolean;
}

export function splitWords(line: string): Typed {
  const words: string[] = [];
  let word: string | null = null;
  let quote: string | null = null;
  for (let at = 0; at < line.length; at++) {
    const [one, next] = [line.charAt(at), line.charAt(at + 1)];
    if (one === "\\" && (quote === null || (quote === '"' && '"\\$`\n'.includes(next)))) {
      if (next !== "\n") word = (word ?? "") + next;
      at++;
    } else if (one === quote || (quote === null && (one === '"' || one === "'"))) {
      quote = quote === null ? one : null;
      word ??= "";
    } else if (quote !== null || !/\s/.test(one)) word = (word ?? "") + one;
    else if (word !== null) {
      words.push(word);
      word = null;
    }
  }
  return { words: [...words, word ?? ""], isQuoted: quote !== null };
}
