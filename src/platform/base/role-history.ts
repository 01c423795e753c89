/** A node's recent election roles, for timelines. */

const CHANGES_MAX = 64;

export interface RoleChange<Role> {
  /** Wall time. */
  readonly fromMs: number;
  readonly role: Role;
  readonly term: number;
}

export class RoleHistory<Role> {
  /** Oldest first. A change replaces the array. */
  changes: readonly RoleChange<Role>[] = [];

  constructor(readonly clock: { wallMs(): number }) {}

  /** Records a change of role or term. Cheap if nothing has changed. */
  note(role: Role, term: number): void {
    const last = this.changes.at(-1);
    if (last?.role === role && last.term === term) return;
    this.changes = [...this.changes.slice(1 - CHANGES_MAX), { fromMs: this.clock.wallMs(), role, term }];
  }
}
