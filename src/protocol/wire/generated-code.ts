/**
 * Collects generated JavaScript functions, and the values that they refer to. The source contains only names and
 * numbers from our own declarations.
 */
import { assert } from "../../platform/base/assert.js";

export class GeneratedCode {
  readonly #functions: string[] = [];
  readonly #values = new Map<unknown, string>();

  /** Adds a function. @returns its generated name */
  add(given: string, body: string): string {
    const name = `f${this.#functions.length}`;
    this.#functions.push(`function ${name}(${given}) { ${body} }`);
    return name;
  }

  /** Returns the identifier by which generated code can refer to `value`. */
  value(value: unknown): string {
    let name = this.#values.get(value);
    if (name === undefined) this.#values.set(value, (name = `k${this.#values.size}`));
    return name;
  }

  /** Compiles the code and returns the function with the given name. */
  compile<F>(name: string): F {
    return new Function(...this.#values.values(), `"use strict";\n${this.#functions.join("\n")}\nreturn ${name};`)(
      ...this.#values.keys(),
    ) as F;
  }
}

export function memberName(name: string): string {
  assert(/^[A-Za-z]\w*$/.test(name), `${name} is not a valid member name`);
  return name;
}
