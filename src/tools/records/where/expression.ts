/**
 * A compiled filter expression. The CEL library has no cost limit, so this class walks the syntax tree itself and
 * charges for every intermediate value. That one budget bounds nested loops and growing strings alike.
 */
import { errorMessage } from "../../../platform/base/cross-realm-type-checks.js";
import { thousands } from "../../../platform/base/plurals.js";
import type { Doubt, FilterReport } from "../../../protocol/reports/filter-report.js";
import { LinearRegex } from "../../../protocol/security/linear-regex.js";
import { Failure, InvalidExpression, type Node, type Operation, syntaxTree } from "./cel.js";
import { asRecordTime, inUserZone, isList, isMap, plain, type Warn, type ZoneOffsetMs } from "./conversions.js";
import { binaryOperator, callOf, CALLS, type Charge, operand, regexSearch } from "./operations.js";

export const EXPRESSION_MAX_LENGTH = 4_000;
const SUBJECT_MAX_LENGTH = 200;
const LOOPS: readonly string[] = ["exists", "all", "exists_one", "filter", "map"];
const NOT_BOOLEAN = new Failure("the result is neither true nor false");
const MISSING = new Failure("no such field");
const NULL_PARENT = new Failure("its parent is null");
/** A tombstone certainly has no fields, so this failure is not counted. */
const TOMBSTONE = new Failure("the key or value is null");
const NOT_OBJECT = new Failure("its parent is not a valid JSON object");
const NULL_OPERAND = new Failure("an operand is null");
const SCALAR_PARENT = new Failure("its parent is not an object");
/** Tombstones and stray text cause these failures, so any other one makes a better hint. */
const isStray = ({ reason }: Failure) => reason === TOMBSTONE.reason || reason === NOT_OBJECT.reason;
/** Whether the record was read, and lacks the field. */
export const isAbsent = ({ reason }: Pick<Doubt, "reason">): boolean =>
  [MISSING, NULL_PARENT, NULL_OPERAND, SCALAR_PARENT, TOMBSTONE].some((one) => one.reason === reason);

export interface ExpressionOptions {
  /** The budget for each record. */
  readonly maxSteps: number;
  readonly zoneOffsetMs: ZoneOffsetMs;
  /** Called when the result for the current record may not be what the user expects. */
  readonly onDoubt: (doubt: Doubt) => void;
}

/** Returns the value of a variable. */
export type Scope = (name: string) => unknown;
/** Returns a value or a `Failure`. */
type Evaluate = (scope: Scope) => unknown;

/** Ends the evaluation of a record. Unlike a `Failure`, it leaves open whether the record matches. */
export class Undecided extends Error {}

export class Expression {
  readonly #evaluate: Evaluate;
  /** A failure that arose in each subexpression, or null once it has had a value. */
  readonly #failures = new Map<string, Failure | null>();
  #steps = 0;

  /** @throws InvalidExpression */
  constructor(
    text: string,
    variables: readonly string[],
    private readonly options: ExpressionOptions,
  ) {
    if (text.length > EXPRESSION_MAX_LENGTH)
      throw new InvalidExpression(`more than ${thousands(EXPRESSION_MAX_LENGTH)} characters`, EXPRESSION_MAX_LENGTH);
    const root = syntaxTree(text);
    const evaluate = this.#compileNode(root, variables);
    this.#evaluate = this.#metered(root, (scope) => asBoolean(evaluate(scope)));
  }

  /** @throws Undecided */
  isTrue(scope: Scope): boolean {
    this.#steps = 0;
    const result = this.#evaluate(scope);
    if (result instanceof Failure && result.reason !== TOMBSTONE.reason) this.#report(result);
    return result === true;
  }

  get outcomes(): Pick<FilterReport, "constantFailures" | "evaluated"> {
    const all = [...this.#failures];
    return {
      constantFailures: all.flatMap(([, failure]) => (failure === null ? [] : [doubtOf(failure)])),
      evaluated: all.flatMap(([subject, failure]) => (failure === null ? [subject] : [])),
    };
  }

  readonly #charge: Charge = (steps) => {
    const { maxSteps } = this.options;
    if ((this.#steps += steps) > maxSteps)
      throw new Undecided(`the filter needs more than ${thousands(maxSteps)} steps for one record`);
  };

  #report(failure: Failure): void {
    this.options.onDoubt(doubtOf(failure));
  }

  #warnAbout(node: Node): Warn {
    const subject = subjectOf(node);
    return (reason, guess) => this.options.onDoubt({ subject, guess, reason });
  }

  #metered(node: Node, evaluate: Evaluate): Evaluate {
    const subject = subjectOf(node);
    return (scope) => {
      const value = operand(evaluate(scope), this.#charge);
      if (!(value instanceof Failure)) this.#failures.set(subject, null);
      if (!(value instanceof Failure) || value.subject !== null) return value;
      const [failure, known] = [new Failure(value.reason, subject), this.#failures.get(subject)];
      if (known === undefined || (known !== null && !isStray(failure))) this.#failures.set(subject, failure);
      return failure;
    };
  }

  #compile(node: Node, names: readonly string[]): Evaluate {
    return this.#metered(node, this.#compileNode(node, names));
  }

  #compileNode(node: Node, names: readonly string[]): Evaluate {
    const compile = (child: Node) => this.#compile(child, names);
    switch (node.op) {
      case "value": {
        // `valueOf` turns an unsigned literal into a bigint.
        const value = inUserZone(node.args?.valueOf() ?? null, this.options.zoneOffsetMs);
        return () => value;
      }
      case "id":
        if (names.includes(node.args)) return (scope) => scope(node.args);
        throw new InvalidExpression(unknownName(node.args, node.input.slice(0, node.start), names), node.start);
      case ".":
        return applied(([parent]) => fieldOf(node.args[0], plain(parent), node.args[1]), [compile(node.args[0])]);
      case "[]":
        return applied(([parent, name]) => fieldOf(node.args[0], plain(parent), plain(name)), node.args.map(compile));
      case "list":
        return applied((items) => items, node.args.map(compile));
      case "!_":
      case "-_":
        return applied(callOf(node.op.replace("_", "a"), this.#charge, this.#warnAbout(node)), [compile(node.args)]);
      case "&&":
      case "||": {
        const sides = node.args.map(compile);
        return (scope) => shortCircuit(node.op === "||", sides, (side) => side(scope));
      }
      case "?:": {
        const [condition, then, otherwise] = [compile(node.args[0]), compile(node.args[1]), compile(node.args[2])];
        return (scope) => {
          const result = asBoolean(condition(scope));
          return result instanceof Failure ? result : (result ? then : otherwise)(scope);
        };
      }
      case "call":
        return this.#compileCall(node, node.args[0], node.args[1], names);
      case "rcall":
        return this.#compileCall(node, node.args[0], [node.args[1], ...node.args[2]], names);
      case "map":
      case ".?":
      case "[?]":
        throw new InvalidExpression("object literals and optional fields are not supported", node.start);
      default: {
        if (node.args.some(({ op, args }) => op === "id" && args === "timestamp"))
          for (const side of node.args) if (side.args !== null) checkLiteral(side, asRecordTime);
        return applied(binaryOperator(node.op, this.#charge, this.#warnAbout(node)), node.args.map(compile));
      }
    }
  }

  #compileCall(node: Node, name: string, operands: readonly Node[], names: readonly string[]): Evaluate {
    const letters = operands.map((_, i) => "abc"[i] ?? "…");
    const form = node.op === "call" ? `${name}(${letters.join(", ")})` : `a.${name}(${letters.slice(1).join(", ")})`;
    const [first = node, variable, body] = operands;
    if (form === "has(a)") {
      const field = this.#compile(first, names);
      return (scope) => {
        const result = field(scope);
        if (result instanceof Failure && !isAbsent(result)) this.#report(result);
        return !(result instanceof Failure);
      };
    }
    if (LOOPS.includes(name) && form === `a.${name}(b, c)` && variable?.op === "id" && body !== undefined) {
      const [range, step] = [this.#compile(first, names), this.#compile(body, [...names, variable.args])];
      return (scope) =>
        this.#loop(name, plain(range(scope)), (item) =>
          step((wanted) => (wanted === variable.args ? item : scope(wanted))),
        );
    }
    if (!CALLS.includes(form)) {
      const known = new Set([...CALLS.map((one) => one.replace(/^a\.|\(.*/g, "")), "has", ...LOOPS]);
      const advice = CALLS.find((one) => one.includes(`${name}(`)) ?? [...known].join(", ");
      const position = node.op === "call" ? node.start : node.input.indexOf(name, first.end);
      throw new InvalidExpression(`${form} is not supported: use ${advice}`, position);
    }
    if (form === "a.matches(b)")
      return applied(regexSearch(regexOf(variable ?? node), this.#charge), [this.#compile(first, names)]);
    if (operands.length === 1) checkLiteral(first, (value) => callOf(form, this.#charge, () => undefined)([value]));
    return applied(
      callOf(form, this.#charge, this.#warnAbout(node)),
      operands.map((one) => this.#compile(one, names)),
    );
  }

  #loop(name: string, range: unknown, step: (item: unknown) => unknown): unknown {
    if (isMap(range)) this.#charge(range.size);
    const items = isMap(range) ? [...range.keys()] : range;
    if (!isList(items)) return items instanceof Failure ? items : new Failure("expected a list or an object");
    if (name === "exists" || name === "all") return shortCircuit(name === "exists", items, step);
    const results = items.map((item) => (name === "map" ? step(item) : asBoolean(step(item))));
    const kept = name === "map" ? results : items.filter((_, i) => results[i]);
    return results.find((one) => one instanceof Failure) ?? (name === "exists_one" ? kept.length === 1 : kept);
  }
}

function asBoolean(result: unknown): boolean | Failure {
  const value = plain(result);
  return typeof value === "boolean" || value instanceof Failure ? value : NOT_BOOLEAN;
}

const doubtOf = ({ subject, reason }: Failure): Doubt => ({ subject: subject ?? "the filter", guess: null, reason });

function subjectOf({ input, start, end }: Node): string {
  const text = input.slice(start, end).replace(/\s*\n\s*/g, " ");
  return text.length > SUBJECT_MAX_LENGTH ? `${text.slice(0, SUBJECT_MAX_LENGTH)}…` : text;
}

/** A pattern must be a literal, so that it is compiled and checked once. */
function regexOf(node: Node): LinearRegex {
  if (node.op !== "value" || typeof node.args !== "string")
    throw new InvalidExpression('expected a regular expression in quotes, such as r"^eu-\\d+$"', node.start);
  try {
    return new LinearRegex(node.args);
  } catch (error) {
    throw new InvalidExpression(`invalid regular expression: ${errorMessage(error)}`, node.start);
  }
}

function applied(operation: Operation, operands: readonly Evaluate[]): Evaluate {
  return (scope) => {
    const values = operands.map((one) => one(scope));
    const failure = values.find((one) => one instanceof Failure);
    if (failure !== undefined) return failure;
    const result = operation(values);
    // A null field, as in an optional Avro field, is as absent as a missing one.
    return result instanceof Failure && !isAbsent(result) && values.includes(null) ? NULL_OPERAND : result;
  };
}

/** Suggests quotes only where text is likely, because a quoted field name is valid and silently matches nothing. */
function unknownName(name: string, before: string, names: readonly string[]): string {
  if (/\w-$/.test(before)) return 'a name with a dash needs brackets, as in headers["trace-id"]';
  const asText = /([=[]|\.\w+\()\s*$/.test(before) ? ` or "${name}" for text` : "";
  return `unknown name ${name}: write value.${name} for a field${asText}, or use one of ${names.join(", ")}`;
}

function checkLiteral(node: Node, convert: (value: unknown) => unknown): void {
  const result = node.op === "value" ? convert(node.args?.valueOf() ?? null) : null;
  if (result instanceof Failure) throw new InvalidExpression(result.reason, node.start);
}

function fieldOf(parentNode: Node, parent: unknown, name: unknown): unknown {
  const isPart = parentNode.op === "id" && /^(key|value)$/.test(parentNode.args);
  if (parent === null) return isPart ? TOMBSTONE : NULL_PARENT;
  if (isList(parent)) return typeof name === "bigint" && Number(name) in parent ? parent[Number(name)] : MISSING;
  if (!isMap(parent)) return isPart ? NOT_OBJECT : SCALAR_PARENT;
  return parent.has(name) ? parent.get(name) : MISSING;
}

/** As in CEL, a decisive result overrides failures, regardless of their order. */
function shortCircuit<T>(decisive: boolean, items: readonly T[], evaluate: (item: T) => unknown): boolean | Failure {
  let failure: Failure | undefined;
  for (const item of items) {
    const result = asBoolean(evaluate(item));
    if (result === decisive) return decisive;
    // A missing field must not hide a value that could not be read.
    if (result instanceof Failure && (failure === undefined || (isAbsent(failure) && !isAbsent(result))))
      failure = result;
  }
  return failure ?? !decisive;
}
