/** One event of a streams group: what the rules need to handle it, and what they decide on. */
import type { StreamsGroupSettings } from "../../../controller/metadata/effective-group-settings.js";
import type { Changes } from "../modern/changes.js";
import type { Change } from "./change.js";
import type { Topics } from "./configure.js";
import type { StreamsGroup } from "./group.js";

export interface Turn {
  readonly nowMs: number; // monotonic
  readonly wallMs: number;
  readonly topics: Topics;
  readonly rules: StreamsGroupSettings & { readonly membersMax: number };
  readonly changes: Changes<StreamsGroup, Change>;
}
