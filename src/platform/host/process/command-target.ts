/** How messages refer to the cluster of the one command that this process runs. */
interface CommandTarget {
  /** Describes the profile in use, for confirmations. */
  readonly label: string | null;
  /** Returns the options with which a suggested command reaches these brokers, or null if profiles do not matter. */
  readonly optionsFor: (bootstrap: string) => string | null;
}

let current: CommandTarget = { label: null, optionsFor: () => null };

export const commandTarget = (): CommandTarget => current;

export function setCommandTarget(target: CommandTarget): void {
  current = target;
}
