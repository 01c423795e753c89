/** DNS of the simulation: lookups succeed at once, or hang while a fault lasts. */
export class NameServers {
  /** Machines whose lookups hang, with their pending lookups. */
  readonly #silent = new Map<string, (() => void)[]>();

  /** Makes lookups of this machine hang, or completes them. */
  silence(machine: string, silent: boolean): void {
    const waiting = this.#silent.get(machine) ?? [];
    if (silent) return void this.#silent.set(machine, waiting);
    this.#silent.delete(machine);
    for (const answered of waiting) answered();
  }

  /** @returns whether the lookup completed at once */
  ask(machine: string, answered: () => void): boolean {
    const waiting = this.#silent.get(machine);
    if (waiting === undefined) answered();
    else waiting.push(answered);
    return waiting === undefined;
  }
}
