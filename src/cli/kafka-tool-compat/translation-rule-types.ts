/** The kinds of rules for translating another tool's option. */

/** The option has no exact equivalent. The text tells the user what to use instead. */
export interface Instead {
  readonly instead: string;
}

export type Rule =
  | Instead
  /** An option without a value, which is replaced by these arguments. */
  | { readonly flag: readonly string[] }
  /** The option's value becomes a positional argument. */
  | { readonly argument: true }
  /** An option with a value. `line` is the whole command line, and `usual` is the default for an optional value. */
  | {
      readonly valued: (value: string, line: readonly string[]) => readonly string[] | Instead;
      readonly usual?: string;
    };

export const ARGUMENT: Rule = { argument: true };
/** The option requests Kontiki's default behavior, and is dropped. */
export const IMPLIED: Rule = { flag: [] };

export const instead = (text: string): Instead => ({ instead: text });
export const renamed = (ours: string): Rule => ({ valued: (value) => [ours, value] });

/** Translates only the listed values, case-insensitively. Other values are rejected with the advice in `otherwise`. */
export const byValue = (known: Readonly<Record<string, readonly string[]>>, otherwise: string): Rule => ({
  valued: (value) => new Map(Object.entries(known)).get(value.toLowerCase()) ?? instead(otherwise),
});

/** One rule for several names of an option. */
export const each = (flags: readonly string[], rule: Rule): Readonly<Record<string, Rule>> =>
  Object.fromEntries(flags.map((flag) => [flag, rule]));
