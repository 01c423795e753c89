/** What a server does for its clients: as the ensemble's leader (leader-role.ts), or as a follower (follower-role.ts). */
import type { Session } from "./sessions.js";

export interface MemberRole {
  /** It accepts requests. */
  readonly serving: boolean;
  /** Writes a request to the log, in the order of calls. The outcome is known when this server applies the entry. */
  submit(request: Uint8Array): void;
  /** Calls back once this server has applied everything that was committed at the time of the call. */
  sync(done: () => void): void;
  /** The session is active. */
  touch(sessionId: bigint): void;
  /** This server has applied the log up to that index. */
  applied(index: number): void;
  onSession(change: "opened" | "closed", session: Session): void;
  end(): void;
}
