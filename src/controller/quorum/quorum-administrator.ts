/** Voters are described and changed by the active controller: requests travel on the broker's session. */
import type { AdminReply, Refusal } from "../coordination/admin.js";
import type { QuorumAdministration, QuorumDescription, VoterCommand } from "../coordination/quorum-administration.js";
import type { BrokerSession } from "../coordination/session.js";
import type { World } from "../../platform/world/world.js";

const RETRY_MS = 20;

export class QuorumAdministrator implements QuorumAdministration {
  constructor(
    readonly world: Pick<World, "clock">,
    readonly session: () => Pick<BrokerSession, "ask" | "admin" | "awaits" | "isClosed">,
    readonly controllers: QuorumAdministration["controllers"],
  ) {}

  changeVoters(command: VoterCommand, deadlineMs: number): Promise<AdminReply> {
    return this.session().admin(command, deadlineMs);
  }

  /** Retried as long as there is time, since it changes nothing. */
  async describe(deadlineMs: number): Promise<QuorumDescription | Refusal> {
    const { clock } = this.world;
    const session = this.session();
    const deadline = clock.nowMs() + deadlineMs;
    for (;;) {
      const request = { kind: "describe-quorum" } as const;
      const response = await session.ask(request, request.kind, Math.max(1, deadline - clock.nowMs()));
      if ("kind" in response) return response.quorum;
      if (session.isClosed || clock.nowMs() >= deadline)
        return {
          ok: false,
          error: "NOT_CONTROLLER",
          message: session.awaits ?? `the active controller did not answer within ${deadlineMs} ms`,
        };
      await clock.sleep(RETRY_MS);
    }
  }
}
