/** A broken invariant is a bug. It is never caught: the node stops. */
export class InvariantError extends Error {
  override readonly name = "InvariantError";
}

/** Checks an invariant. Assertions stay enabled in production. */
export function assert(holds: boolean, says: string): asserts holds {
  if (!holds) throw new InvariantError(says);
}

/** Makes a switch over a union exhaustive: a missing case is a compile error. */
export function unreachable(value: never): never {
  throw new InvariantError(`unreachable: ${String(value)}`);
}
