/** The CEL library, which parses expressions and implements their operators and functions. It loads on first use. */
import type * as Cel from "@marcbachmann/cel-js";
import { errorMessage } from "../../../platform/base/cross-realm-type-checks.js";

export type Node = Cel.ASTNode;

/** Why an expression has no value for a record, such as a missing field. */
export class Failure {
  /** @param subject the subexpression in which the failure arose, once that is known */
  constructor(
    readonly reason: string,
    readonly subject: string | null = null,
  ) {}
}

export class InvalidExpression extends Error {
  /** @param position the index of the offending character */
  constructor(
    message: string,
    readonly position: number,
  ) {
    super(message);
  }
}

const LIMITS = { maxDepth: 32, maxAstNodes: 1_000 };
const REASON_MAX_LENGTH = 200;
const SQL_OPERATORS: ReadonlyMap<string, string> = new Map(Object.entries({ "=": "==", and: "&&", or: "||" }));

const library = () => require("@marcbachmann/cel-js") as typeof Cel;

/** @throws InvalidExpression */
export function syntaxTree(text: string): Node {
  const { Environment, ParseError } = library();
  try {
    return new Environment({ limits: LIMITS }).parse(text).ast;
  } catch (error) {
    if (!(error instanceof ParseError)) throw new InvalidExpression(errorMessage(error), 0);
    const position = error.range?.start ?? text.length;
    // The library names token types, or the last character of an unexpected word.
    const found = /^(\w+|\S)/u.exec(text.slice(position))?.[0] ?? "end";
    const operator = SQL_OPERATORS.get(found.toLowerCase());
    const advice = operator === undefined ? "" : `: use ${operator}`;
    const isUnexpected = /^(Unexpected|Expected)/.test(error.summary);
    const reason = error.summary.replace(/^./, (first) => first.toLowerCase());
    throw new InvalidExpression(
      isUnexpected ? `unexpected ${position < text.length ? `'${found}'` : found}${advice}` : reason,
      position,
    );
  }
}

/** Returns a value or a `Failure`. */
export type Operation = (operands: readonly unknown[]) => unknown;

/** @param form one operator or call with the operands a, b and c, such as `a.contains(b)` */
export function builtIn(form: string): Operation {
  const evaluate = library().parse(form);
  return ([a, b, c]): unknown => {
    try {
      return evaluate({ a, b, c });
    } catch (error) {
      const [reason = ""] = errorMessage(error).slice(0, REASON_MAX_LENGTH).split("\n");
      return new Failure(reason.replace(/dyn<([\w.]+)>/g, "$1").replace(/^.* overload(:| for)/, "wrong types in"));
    }
  };
}
