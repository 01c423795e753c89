/**
 * The exit code of health checks if the cluster responds but is unhealthy. Exit code 1 means that it did not respond.
 */
export const UNHEALTHY = 2;

/** A command's output: `text` for the terminal, and `data` for `--json`. */
export interface CommandResult {
  readonly text: string;
  readonly data: unknown;
  /** Preformatted JSON that replaces `data` when numbers would otherwise lose precision. */
  readonly json?: string;
  /** `text` is machine-readable YAML, and must be printed verbatim. */
  readonly isFile?: boolean;
  /** The length of the prefix of `text` that shows users' records. A command quoted in it is not a suggestion. */
  readonly recordsLength?: number;
  /** Defaults to 0. */
  readonly exitCode?: number;
}
