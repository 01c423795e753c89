/** The exit code of commands that check the cluster, where one answers that is not healthy; 1 is for no answer. */
export const UNHEALTHY = 2;

/** What a command has found: text for people, data for `--json`. */
export interface CommandResult {
  readonly text: string;
  readonly data: unknown;
  /** Printed in place of `data`, where that cannot hold all digits of a number. */
  readonly json?: string;
  /** The text is YAML for a program to read, so its lines stay as they are. */
  readonly isFile?: boolean;
  /** The length of the prefix of `text` that shows users' records. A command quoted in it is not a suggestion. */
  readonly recordsLength?: number;
  /** 0 when left out. */
  readonly exitCode?: number;
}
