/** The base classes of errors that a user can act on. */

/** The types of `UserError.fault`. client/cluster/errors.ts adds those that depend on Kafka's protocol. */
export interface FaultTypes {
  readonly none: null;
}

export class UserError extends Error {
  override readonly name: string = "UserError";
  /** The cluster that caused the error, such as "source", if the command uses several clusters. */
  cluster: string | null = null;

  /** @param fault null for an error that no broker or connection has caused */
  constructor(
    message: string,
    readonly fault: FaultTypes[keyof FaultTypes] = null,
    options?: ErrorOptions,
  ) {
    super(message, options);
  }

  /** Prefixes the message, and preserves the error's class and fault. */
  prepend(text: string): this {
    this.message = text + this.message;
    return this;
  }

  append(text: string): this {
    this.message += text;
    return this;
  }

  /** Prefixes the message with the cluster's name, unless the error already has a cluster. */
  inCluster(name: string | null): this {
    if (name === null || this.cluster !== null) return this;
    this.cluster = name;
    return this.prepend(`${name}: `);
  }
}

/** The command line, or a file that it names, is invalid. The command has changed nothing. */
export class UsageError extends UserError {
  override readonly name = "UsageError";
}
