/**
 * The registry during one leader epoch of `_schemas`.
 *
 *   call ──▶ api/ ──▶ reads state/ ─────────────────────────────────────────▶ response
 *             │ ▲                                                                ▲
 *             ▼ │     one at a time: decide ──▶ log.write ──▶ replay into state/ ┘
 *           parsing/ (a thread)
 *
 * The state contains only committed records, so a read never waits for a write or returns data that could be lost.
 */
import { isPromise } from "../../platform/base/cross-realm-type-checks.js";
import type { Clock } from "../../platform/world/clock.js";
import type { World } from "../../platform/world/world.js";
import { asBuffer } from "../../protocol/records/batch.js";
import {
  type RegistryCall,
  registryError,
  type RegistryResponse,
} from "../../protocol/schemas/registry-request-types.js";
import type { ApiRequest, Decision } from "./api/request.js";
import { route } from "./api/routes.js";
import { BYTES_MAX_SETTING, FINGERPRINT_BYTES, memoryLimits, REGISTRY_LIMITS } from "./limits.js";
import { SchemaParser } from "./parsing/schema-parser.js";
import { ParserThread } from "./parsing/thread.js";
import { RegistryRequestQueue, type PendingCall } from "./registry-request-queue.js";
import { rejectCall, RegistryRejection } from "./errors.js";
import type { CallAudit, RegistryLeader, RegistryLog, Rights } from "./registry-interfaces.js";
import { addedBytes, batchOf, checkCapacity } from "./state/record-batch-capacity-check.js";
import type { RegistryRecord } from "./state/records.js";
import { RegistryState } from "./state/registry-state.js";
import { auditedValues } from "./state/audited-values.js";

const LARGE_BYTES = 64 * 1024;
const DECISIONS_MAX = 5;
const WARNINGS_MAX = 10;
const NOT_LEADER = "This broker is no longer the schema registry leader. Nothing was written: try again.";

export function createRegistryLeader(world: World, log: RegistryLog): RegistryLeader {
  return new Leader(world, log);
}

class Call implements PendingCall {
  hasResponse = false;
  /** The call's records have been passed to the log, and may be committed even if the call fails. */
  isWriting = false;

  constructor(
    readonly bytes: number,
    private readonly clock: Clock,
  ) {}

  readonly pause = (): Promise<void> => (this.bytes < LARGE_BYTES ? Promise.resolve() : this.clock.yield());

  readonly checkWanted = (): void => {
    if (this.hasResponse) rejectCall("timeOut", "The request has already timed out or completed");
  };
}

class Leader implements RegistryLeader {
  readonly #state = new RegistryState();
  readonly #writes: RegistryRequestQueue;
  /** Listings run one at a time, because each holds a large response in memory while it yields. */
  readonly #listings: RegistryRequestQueue;
  readonly #thread: ParserThread;
  readonly #parser: SchemaParser;
  /** The pending calls and their response callbacks. */
  readonly #pending = new Map<Call, (response: RegistryResponse) => void>();
  #warnings = 0;
  #countedBytes = 0;
  #isClosed = false;

  constructor(
    private readonly world: World,
    private readonly log: RegistryLog,
  ) {
    const { waitingBytes, fingerprints } = memoryLimits(world.memoryBudget);
    this.#writes = new RegistryRequestQueue("write", waitingBytes);
    this.#listings = new RegistryRequestQueue("be listed", waitingBytes);
    this.#thread = new ParserThread(world);
    this.#parser = new SchemaParser(this.#state, this.#thread, fingerprints);
  }

  get highestId(): number {
    return this.#state.highestId;
  }

  replay(key: Uint8Array, value: Uint8Array | null): void {
    const keyText = asBuffer(key).toString();
    const reason = this.#state.replay(keyText, value === null ? null : asBuffer(value).toString());
    this.#count();
    if (reason === null || ++this.#warnings > WARNINGS_MAX) return;
    this.world.logger.warn({ key: keyText.slice(0, 200), reason }, "skipped a record in _schemas");
  }

  handle({ method, target, body }: RegistryCall, may: Rights, audit: CallAudit = {}): Promise<RegistryResponse> {
    try {
      if (this.#isClosed) rejectCall("noLeader", NOT_LEADER);
      const call = new Call(Buffer.byteLength(body), this.world.clock);
      if (call.bytes > REGISTRY_LIMITS.bodyBytes)
        rejectCall("bodyTooLarge", `The request has more than ${REGISTRY_LIMITS.bodyBytes} bytes.`);
      const [path = ""] = target.split("?", 1);
      const request: ApiRequest = {
        state: this.#state,
        idFloor: this.log.idFloor ?? 0,
        parser: this.#parser,
        may,
        audit,
        slices: this.world.slices,
        list: (work) => this.#listings.run(call, work),
        query: new URLSearchParams(target.slice(path.length)),
        body,
        bytes: call.bytes,
        checkWanted: call.checkWanted,
        pause: call.pause,
        write: (decide) => this.#writes.run(call, () => this.#write(call, audit, decide)),
      };
      const result = route(request, method, path);
      return isPromise(result) ? this.#inTime(call, result) : Promise.resolve(result);
    } catch (error) {
      return Promise.resolve(this.#responseTo(error));
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#count();
    this.#thread.end();
    // Calls that are writing get their result from the log, which knows whether the records were committed.
    for (const [call, respond] of this.#pending)
      if (!call.isWriting) respond(this.#responseTo(new RegistryRejection("noLeader", NOT_LEADER)));
  }

  async #write(call: Call, audit: CallAudit, decide: () => Decision | Promise<Decision>): Promise<RegistryResponse> {
    for (let attempt = 0; attempt < DECISIONS_MAX; attempt++) {
      const { replayed } = this.log;
      const { records, response } = await decide();
      if (records.length === 0) return response;
      this.#checkMemory(records);
      checkCapacity(this.#state, records, this.log.bytesMax);
      await call.pause();
      const batch = batchOf(this.#state, records);
      await call.pause();
      call.checkWanted();
      call.isWriting = true;
      audit.written = auditedValues(this.#state, records);
      const outcome = await this.log.write(batch, replayed);
      if (outcome !== "outdated") return outcome === "committed" ? response : outcome;
      call.isWriting = false;
      audit.written = undefined;
      if (this.#isClosed) rejectCall("noLeader", NOT_LEADER);
    }
    rejectCall(
      "store",
      "Another client keeps writing to the topic _schemas. Nothing was written: try again after that client has finished.",
    );
  }

  #count(): void {
    const bytes = this.#isClosed ? 0 : this.#state.bytes + this.#parser.cachedCount * FINGERPRINT_BYTES;
    this.world.memoryBudget.shares.schemas.add(bytes - this.#countedBytes);
    this.#countedBytes = bytes;
  }

  /** State that exceeds the heap would crash every broker in turn, as each becomes the leader and loads it. */
  #checkMemory(records: readonly RegistryRecord[]): void {
    const bytes = addedBytes(this.#state, records);
    if (bytes === 0) return;
    const { memoryBudget } = this.world;
    const { stateBytes } = memoryLimits(memoryBudget);
    // A forwarded call does not carry its client's address, so reports name the subject.
    const subject = records.find((record) => "subject" in record)?.subject;
    const client = { principal: "schema subject", clientId: subject ?? "", host: "" };
    if (this.#state.bytes + bytes <= stateBytes) return memoryBudget.shares.schemas.attribute(client, bytes);
    memoryBudget.shares.schemas.noteRejection(client);
    rejectCall(
      "tooLarge",
      `The registry is full: it uses ${this.#state.bytes} bytes, this change requires ${bytes}, and the memory of the ` +
        `smallest broker allows ${stateBytes}. Delete versions permanently, or give every broker more memory. ` +
        `Raising ${BYTES_MAX_SETTING} does not help.`,
    );
  }

  #inTime(call: Call, result: Promise<RegistryResponse>): Promise<RegistryResponse> {
    const { callTimeoutMs } = REGISTRY_LIMITS;
    return new Promise((resolve) => {
      const respond = (response: RegistryResponse): void => {
        call.hasResponse = true;
        this.#pending.delete(call);
        this.#count();
        timer.cancel();
        resolve(response);
      };
      const timer = this.world.clock.after(callTimeoutMs, () => {
        const outcome = call.isWriting ? "The change may still take effect." : "Nothing was written.";
        respond(
          this.#responseTo(
            new RegistryRejection("timeOut", `The operation timed out after ${callTimeoutMs / 1000} s. ${outcome}`),
          ),
        );
      });
      this.#pending.set(call, respond);
      this.world.own(
        result.then(respond, (error: unknown) => respond(this.#responseTo(error))),
        "answering a call of the registry",
      );
    });
  }

  /** A handler's exception need not stop the node, because only `replay` modifies the state. */
  #responseTo(error: unknown): RegistryResponse {
    if (error instanceof RegistryRejection) return registryError(error.code, error.message);
    this.world.logger.error({ cause: error }, "schema registry request failed");
    return registryError(500, "Internal Server Error");
  }
}
