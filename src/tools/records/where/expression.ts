/**
 * A compiled filter expression. The CEL library has no cost limit, so this class walks the syntax tree itself and
 * charges for every intermediate value. That one budget bounds nested loops and growing strings alike.
 */
import { thousands } from "../../../platform/base/plurals.js";
import { Failure, InvalidExpression, type Node, type Operation, syntaxTree } from "./cel.js";
import { asRecordTime, binaryOperator, callOf, CALLS, type Charge, isList, isMap, operand } from "./operations.js";

export const EXPRESSION_MAX_LENGTH = 4_000;
const LOOPS: readonly string[] = ["exists", "all", "exists_one", "filter", "map"];
const NOT_BOOLEAN = new Failure("the result is neither true nor false");
const MISSING = new Failure("no such field");
/** Tombstones and stray text cause this failure, so any other one makes a better hint. */
const NOT_OBJECT = new Failure("its parent is not a JSON object");

/** Returns the value of a variable. */
export type Scope = (name: string) => unknown;
/** Returns a value or a `Failure`. */
type Evaluate = (scope: Scope) => unknown;

/** Ends the evaluation of a record. Unlike a `Failure`, it leaves open whether the record matches. */
export class Undecided extends Error {}

export class Expression {
  readonly #evaluate: Evaluate;
  /** A failure of each subexpression, innermost first, or null once it has had a value. */
  readonly #failures = new Map<Node, Failure | null>();
  #steps = 0;

  /** @param maxSteps the budget for each record. @throws InvalidExpression */
  constructor(
    text: string,
    variables: readonly string[],
    private readonly maxSteps: number,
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
    return this.#evaluate(scope) === true;
  }

  /** Describes a subexpression that has failed every time, such as a misspelt field. */
  get constantFailure(): string | null {
    for (const [{ input, start, end }, failure] of this.#failures)
      if (failure !== null)
        return `${input.slice(start, end)} could not be evaluated for any record: ${failure.reason}`;
    return null;
  }

  readonly #charge: Charge = (steps) => {
    if ((this.#steps += steps) > this.maxSteps)
      throw new Undecided(`the filter needs more than ${thousands(this.maxSteps)} steps for one record`);
  };

  #metered(node: Node, evaluate: Evaluate): Evaluate {
    return (scope) => {
      const value = operand(evaluate(scope), this.#charge);
      if (!(value instanceof Failure)) this.#failures.set(node, null);
      else if (this.#failures.get(node) === undefined || (this.#failures.get(node) && value !== NOT_OBJECT))
        this.#failures.set(node, value);
      return value;
    };
  }

  #compile(node: Node, names: readonly string[]): Evaluate {
    return this.#metered(node, this.#compileNode(node, names));
  }

  #compileNode(node: Node, names: readonly string[]): Evaluate {
    const compile = (child: Node) => this.#compile(child, names);
    switch (node.op) {
      case "value": {
        const value = node.args?.valueOf() ?? null; // an unsigned literal becomes a bigint
        return () => value;
      }
      case "id":
        if (names.includes(node.args)) return (scope) => scope(node.args);
        throw new InvalidExpression(unknownName(node.args, node.input.slice(0, node.start), names), node.start);
      case ".":
        return applied(([parent]) => fieldOf(parent, node.args[1]), [compile(node.args[0])]);
      case "[]":
        return applied(([parent, name]) => fieldOf(parent, name), node.args.map(compile));
      case "list":
        return applied((items) => items, node.args.map(compile));
      case "!_":
      case "-_":
        return applied(callOf(node.op.replace("_", "a"), this.#charge), [compile(node.args)]);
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
        return applied(binaryOperator(node.op, this.#charge), node.args.map(compile));
      }
    }
  }

  #compileCall(node: Node, name: string, operands: readonly Node[], names: readonly string[]): Evaluate {
    const letters = operands.map((_, i) => "abc"[i] ?? "…");
    const form = node.op === "call" ? `${name}(${letters.join(", ")})` : `a.${name}(${letters.slice(1).join(", ")})`;
    const [first = node, variable, body] = operands;
    if (form === "has(a)") {
      const field = this.#compile(first, names);
      return (scope) => !(field(scope) instanceof Failure);
    }
    if (LOOPS.includes(name) && form === `a.${name}(b, c)` && variable?.op === "id" && body !== undefined) {
      const [range, step] = [this.#compile(first, names), this.#compile(body, [...names, variable.args])];
      return (scope) =>
        this.#loop(name, range(scope), (item) => step((wanted) => (wanted === variable.args ? item : scope(wanted))));
    }
    if (!CALLS.includes(form)) {
      const known = new Set([...CALLS.map((one) => one.replace(/^a\.|\(.*/g, "")), "has", ...LOOPS]);
      const advice = CALLS.find((one) => one.includes(`${name}(`)) ?? [...known].join(", ");
      const position = node.op === "call" ? node.start : node.input.indexOf(name, first.end);
      throw new InvalidExpression(`${form} is not supported: use ${advice}`, position);
    }
    const call = callOf(form, this.#charge);
    if (operands.length === 1) checkLiteral(first, (value) => call([value]));
    return applied(
      call,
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

const asBoolean = (value: unknown) => (typeof value === "boolean" || value instanceof Failure ? value : NOT_BOOLEAN);

function applied(operation: Operation, operands: readonly Evaluate[]): Evaluate {
  return (scope) => {
    const values = operands.map((one) => one(scope));
    return values.find((one) => one instanceof Failure) ?? operation(values);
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

function fieldOf(parent: unknown, name: unknown): unknown {
  if (isList(parent)) return typeof name === "bigint" && Number(name) in parent ? parent[Number(name)] : MISSING;
  if (!isMap(parent)) return NOT_OBJECT;
  return parent.has(name) ? parent.get(name) : MISSING;
}

/** As in CEL, a decisive result overrides failures, regardless of their order. */
function shortCircuit<T>(decisive: boolean, items: readonly T[], evaluate: (item: T) => unknown): boolean | Failure {
  let failure: Failure | undefined;
  for (const item of items) {
    const result = asBoolean(evaluate(item));
    if (result === decisive) return decisive;
    if (result instanceof Failure) failure ??= result;
  }
  return failure ?? !decisive;
}
