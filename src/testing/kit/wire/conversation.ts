/** The requests of one connection: tells them from SASL tokens, and sends each on its way. */
import { type Inspector, type Passage, type RequestState, untouched } from "./passage.js";
import { Request, withoutLength } from "./request.js";
import { type Origin, RequestPassage, type Shared } from "./request-passage.js";

export class Conversation implements Inspector {
  /** After version 0 of SaslHandshake, so many frames are tokens without a header. */
  #tokensDue = 0;

  constructor(
    private readonly shared: Shared,
    private readonly origin: Origin,
    readonly onEnd: () => void,
  ) {}

  get needsWholeFrames(): boolean {
    return this.shared.faults.active.length > 0;
  }

  onRequest(frame: Buffer, state: RequestState): Passage {
    if (this.#tokensDue > 0) {
      this.#tokensDue--;
      return untouched(frame);
    }
    const request = Request.read(withoutLength(frame));
    if (request === null) return untouched(frame);
    const handshake = request.version === 0 ? request.as("SaslHandshake") : null;
    if (handshake === null) return new RequestPassage(this.shared, this.origin, { request, frame, state });
    this.#tokensDue = handshake.mechanism.startsWith("SCRAM") ? 2 : 1;
    const onAnswered = (response: Uint8Array) => {
      if (request.responseAs("SaslHandshake", response)?.errorCode !== 0) this.#tokensDue = 0;
    };
    return new RequestPassage(this.shared, this.origin, { request, frame, state, onAnswered });
  }

  onClientClose(): void {
    this.origin.peer.isClosedByClient = true;
  }
}
