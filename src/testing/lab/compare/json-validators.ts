/** Composable validators for JSON values. Each validator also defines the TypeScript type that it accepts. */

/** Returns an error message that begins with the value's path, or null if the value is valid. */
export interface Check<T> {
  (value: unknown, path: string): string | null;
  /** A phantom field that carries the accepted type, and is never set. */
  readonly accepts?: T;
}

export type Accepted<C> = C extends Check<infer T> ? T : never;

type Fields = { readonly [name: string]: Check<unknown> };

const MAX_ITEMS = 50_000;
const MAX_CHARACTERS = 2_000;
const MIN_AMOUNT = 1e-6;
const MAX_AMOUNT = 1e12;

/** Validates a measured value. Plots and ratios require bounded values. */
export const amount: Check<number> = (value, path) => {
  if (typeof value !== "number" || !Number.isFinite(value)) return `${path} is not a number`;
  const isWithin = value === 0 || (value >= MIN_AMOUNT && value <= MAX_AMOUNT);
  return isWithin ? null : `${path} is neither 0 nor between ${MIN_AMOUNT} and ${MAX_AMOUNT}`;
};

export const signedAmount: Check<number> = (value, path) =>
  typeof value === "number" ? amount(Math.abs(value), path) : `${path} is not a number`;

export const text: Check<string> = (value, path) => {
  if (typeof value !== "string") return `${path} is not a string`;
  return value.length <= MAX_CHARACTERS ? null : `${path} has more than ${MAX_CHARACTERS} characters`;
};

export const yesOrNo: Check<boolean> = (value, path) =>
  typeof value === "boolean" ? null : `${path} is not a boolean`;

export function oneOf<Name extends string>(...names: readonly Name[]): Check<Name> {
  return (value, path) => (names.some((name) => name === value) ? null : `${path} is not one of ${names.join(", ")}`);
}

export function nullable<T>(check: Check<T>): Check<T | null> {
  return (value, path) => (value === null ? null : check(value, path));
}

export function list<T>(check: Check<T>, maxItems = MAX_ITEMS): Check<readonly T[]> {
  return (value, path) => {
    if (!Array.isArray(value)) return `${path} is not a list`;
    if (value.length > maxItems) return `${path} has more than ${maxItems} items`;
    return firstWrong(value.entries(), ([i, one]) => check(one, `${path}[${i}]`));
  };
}

export function object<Needed extends Fields, Optional extends Fields = Record<never, never>>(
  needed: Needed,
  optional?: Optional,
): Check<
  { readonly [name in keyof Needed]: Accepted<Needed[name]> } & {
    readonly [name in keyof Optional]?: Accepted<Optional[name]>;
  }
> {
  return (value, path) => {
    if (!isObject(value)) return `${path} is not an object`;
    const given = Object.entries(optional ?? {}).filter(([name]) => value[name] !== undefined);
    return firstWrong([...Object.entries(needed), ...given], ([name, check]) => check(value[name], inside(path, name)));
  };
}

/** Validates an object with arbitrary keys, whose values all have the same type. */
export function named<T>(check: Check<T>): Check<{ readonly [name: string]: T }> {
  return (value, path) => {
    if (!isObject(value)) return `${path} is not an object`;
    return firstWrong(Object.entries(value), ([name, one]) => check(one, inside(path, name)));
  };
}

export function isObject(value: unknown): value is { readonly [name: string]: unknown } {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function inside(path: string, name: string): string {
  return path === "" ? name : `${path}.${name}`;
}

function firstWrong<T>(items: Iterable<T>, check: (item: T) => string | null): string | null {
  for (const item of items) {
    const wrong = check(item);
    if (wrong !== null) return wrong;
  }
  return null;
}
