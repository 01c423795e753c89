/**
 * Validators for the fields of a plan. Errors name the path of the field; the types of a plan are derived from the
 * validators.
 */

/** An invalid plan. The message gives the location as a line and column, or as a path within the plan. */
export class PlanFault extends Error {
  override readonly name = "PlanFault";
}

/** Parts of the plan on which the validity of other fields depends. */
export interface Around {
  readonly nodes: number;
  readonly topics: readonly string[];
  readonly coordination: "raft" | "zookeeper";
}

/** @param at path of the field within the plan. @throws PlanFault */
export type Field<T> = (value: unknown, at: string, around: Around) => T;
export interface Optional<T> extends Field<T> {
  readonly isOptional: true;
}

interface Fields {
  readonly [name: string]: Field<unknown>;
}
/** The type of an object with these fields. */
export type Of<F extends Fields> = {
  readonly [K in keyof F as F[K] extends Optional<unknown> ? never : K]: ReturnType<F[K]>;
} & { readonly [K in keyof F as F[K] extends Optional<unknown> ? K : never]?: ReturnType<F[K]> };

export const MANY = 1_000_000;
const DAY_MS = 86_400_000;
const SHOWN_MAX = 40;

export function reject(value: unknown, at: string, must: string): never {
  throw new PlanFault(`${at} is ${shown(value)}: ${must}`);
}

function shown(value: unknown): string {
  const text = JSON.stringify(value) ?? "nothing";
  return text.length <= SHOWN_MAX ? text : `${text.slice(0, SHOWN_MAX)}…`;
}

function field<T>(is: (value: unknown) => boolean, must: string): Field<T> {
  return (value, at) => (is(value) ? (value as T) : reject(value, at, must));
}

const isNumber = (value: unknown, min: number, max: number): value is number =>
  typeof value === "number" && value >= min && value <= max;

export const text = field<string>((value) => typeof value === "string", "must be text in quotes");
export const flag = field<boolean>((value) => typeof value === "boolean", "must be true or false");
export const within = (min: number, max: number) =>
  field<number>((value) => isNumber(value, min, max), `must be a number from ${min} to ${max}`);
export const whole = (min: number, max = MANY) =>
  field<number>(
    (value) => isNumber(value, min, max) && Number.isInteger(value),
    `must be a whole number from ${min} to ${max}`,
  );
export const ms = (min: number) => within(min, DAY_MS);
export const oneOf = <const T extends string | number>(...known: readonly T[]) =>
  field<T>((value) => known.some((one) => one === value), `must be one of ${known.join(", ")}`);

/** Ids of nodes, or of members of the ensemble. */
export const ids: Field<readonly number[]> = (value, at, { nodes }) => {
  const isId = (one: unknown) => isNumber(one, 1, nodes) && Number.isInteger(one);
  const are = Array.isArray(value) && value.length > 0 && value.every(isId) && new Set(value).size === value.length;
  return are ? (value as number[]) : reject(value, at, `must be a list of nodes, each from 1 to ${nodes}`);
};

export const topic: Field<string> = (value, at, around) => oneOf(...around.topics)(value, at, around);

export function list<T>(each: Field<T>): Field<readonly T[]> {
  return (value, at, around) =>
    Array.isArray(value)
      ? value.map((one, i) => each(one, `${at}[${i}]`, around))
      : reject(value, at, "must be a list [ … ]");
}

export function optional<T>(of: Field<T>): Optional<T> {
  return Object.assign<Field<T>, { isOptional: true }>((...given) => of(...given), { isOptional: true });
}

/** Validates an object with arbitrary keys. */
export function record<T>(of: (name: string) => Field<T>): Field<{ readonly [name: string]: T }> {
  return (value, at, around) => {
    const given = asObject(value, at);
    for (const [name, one] of Object.entries(given)) of(name)(one, inside(at, name), around);
    return given as { [name: string]: T }; // validated above
  };
}

export function object<F extends Fields>(fields: F): Field<Of<F>> {
  return (value, at, around) => {
    const given = asObject(value, at);
    for (const [name, of] of Object.entries(fields)) {
      if (Object.hasOwn(given, name)) of(given[name], inside(at, name), around);
      else if (!("isOptional" in of)) throw new PlanFault(`${inside(at, name)} is missing`);
    }
    return given as Of<F>; // validated above
  };
}

export function isObject(value: unknown): value is { readonly [name: string]: unknown } {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function asObject(value: unknown, at: string): { readonly [name: string]: unknown } {
  if (isObject(value)) return value;
  throw new PlanFault(`${at === "" ? "a plan" : at} must be an object { … }, not ${shown(value)}`);
}

function inside(at: string, name: string): string {
  return /^[\w-]+$/.test(name) ? `${at}${at === "" ? "" : "."}${name}` : `${at}[${JSON.stringify(name)}]`;
}
