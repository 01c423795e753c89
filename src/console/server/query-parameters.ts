/** Parses a request's query parameters. An empty value counts as absent, and an invalid value throws a `UsageError`. */
import type { ListQuery, Span } from "../../protocol/reports/common-view-types.js";
import { UsageError } from "../../client/cluster/errors.js";
import { PAGE_ROWS } from "../../tools/console-views/paging.js";

export class QueryParameters {
  constructor(readonly values: URLSearchParams) {}

  text(name: string): string | null {
    return this.values.get(name) || null;
  }

  required(name: string): string {
    const text = this.text(name);
    if (text === null) throw new UsageError(`${name} is missing: add ${name}=... to the URL`);
    return text;
  }

  /** Both bounds are inclusive. */
  integer(name: string, min = 0, max = Number.MAX_SAFE_INTEGER): number | null {
    const text = this.text(name);
    if (text === null) return null;
    const value = /^-?\d+$/.test(text) ? Number(text) : NaN;
    if (value >= min && value <= max) return value;
    throw new UsageError(`${name}: must be a whole number from ${min} to ${max}`);
  }

  /** True for `name`, `name=1` and `name=true`. */
  flag(name: string): boolean {
    return this.values.has(name) && !["false", "0"].includes(this.oneOf(name, ["true", "false", "1", "0"]) ?? "");
  }

  oneOf<const T extends string>(name: string, choices: readonly T[]): T | null {
    const text = this.text(name);
    if (text === null) return null;
    const found = choices.find((one) => one === text);
    if (found === undefined) throw new UsageError(`${name}: must be one of ${choices.join(", ")}`);
    return found;
  }

  /** The time range of charts. */
  span(): Span {
    return this.oneOf("span", ["1h", "5m"]) ?? "1h";
  }

  /** The filter, sort and pagination parameters of a list. */
  list<Sort extends string>(sorts: readonly Sort[]): ListQuery<Sort> {
    const sort = this.oneOf("sort", sorts);
    return {
      search: this.text("search") ?? "",
      ...(sort !== null && { sort }),
      reverse: this.flag("reverse"),
      offset: this.integer("offset") ?? 0,
      limit: this.integer("limit", 1, PAGE_ROWS.max) ?? PAGE_ROWS.usual,
    };
  }
}
