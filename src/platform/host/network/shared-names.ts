/** Shares DNS answers between the threads of a process, since its broker and its controller connect to the same nodes. */
import type { LookupAddress } from "node:dns";
import { BroadcastChannel } from "node:worker_threads";
import { KnownNames } from "../../world/known-names.js";

const CHANNEL = "kontiki-names";

interface Answer {
  readonly name: string;
  readonly addresses: readonly LookupAddress[];
}

export function sharedNames(): Pick<KnownNames<LookupAddress>, "of" | "note"> {
  const known = new KnownNames<LookupAddress>();
  const channel = new BroadcastChannel(CHANNEL);
  channel.onmessage = (event) => {
    const { name, addresses } = (event as { readonly data: Answer }).data; // only this function sends there
    known.note(name, addresses);
  };
  channel.unref();
  return {
    of: (name) => known.of(name),
    note(name, addresses) {
      known.note(name, addresses);
      channel.postMessage({ name, addresses } satisfies Answer);
    },
  };
}
