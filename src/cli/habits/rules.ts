/** What can become of another tool's option. */

/** The option means something that we spell differently, or do not have. The text says what to type. */
export interface Instead {
  readonly instead: string;
}

export type Rule =
  | Instead
  /** It takes no value, and stands for these words. */
  | { readonly flag: readonly string[] }
  /** Its value is an argument of our command. */
  | { readonly argument: true }
  /** @param line all words of the command. @param usual the value, where it may be left out */
  | {
      readonly valued: (value: string, line: readonly string[]) => readonly string[] | Instead;
      readonly usual?: string;
    };

export const ARGUMENT: Rule = { argument: true };
/** The option asks for what our command does anyway. */
export const IMPLIED: Rule = { flag: [] };

export const instead = (text: string): Instead => ({ instead: text });
export const renamed = (ours: string): Rule => ({ valued: (value) => [ours, value] });

/** Only some values mean the same. Letter case does not matter. */
export const byValue = (known: Readonly<Record<string, readonly string[]>>, otherwise: string): Rule => ({
  valued: (value) => new Map(Object.entries(known)).get(value.toLowerCase()) ?? instead(otherwise),
});

/** One rule for several names of an option. */
export const each = (flags: readonly string[], rule: Rule): Readonly<Record<string, Rule>> =>
  Object.fromEntries(flags.map((flag) => [flag, rule]));
