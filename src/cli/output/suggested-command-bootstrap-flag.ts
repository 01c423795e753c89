/**
 * Adds --bootstrap to the commands that messages suggest, so that a pasted command reaches the same cluster. This
 * happens when text is printed, because brokers and the client library do not know how the user named the cluster.
 */
import { isLocalDefault, withBootstrap } from "../../tools/common/suggested-commands.js";

export interface SuggestionTarget {
  readonly bootstrap: string;
  /** The address that a command without --bootstrap would use; null for the local default ports, empty if unknown. */
  readonly implicit: string | null;
  /** Whether the command selected by these arguments accepts --bootstrap. */
  readonly takesBootstrap: (words: readonly string[]) => boolean;
}

/** A command in double quotes. Its arguments may contain double quotes within single quotes. */
const SUGGESTION = /"(kontiki (?:'[^'\n]*'|\\.|[^"'\\\n])*)"/g;

export function aimSuggestions(text: string, { bootstrap, implicit, takesBootstrap }: SuggestionTarget): string {
  if (isLocalDefault(bootstrap) && (implicit === null || implicit === bootstrap)) return text;
  return text.replace(SUGGESTION, (whole, command: string) =>
    takesBootstrap(command.split(" ").slice(1)) ? `"${withBootstrap(bootstrap, command)}"` : whole,
  );
}
