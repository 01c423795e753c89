/** One event of a share group: what the rules need to handle it, and what they decide on. */
import type { ShareGroupSettings } from "../../../controller/metadata/effective-group-settings.js";
import type { MetadataImage } from "../../../controller/metadata/image.js";
import type { Changes } from "../modern/changes.js";
import type { Change } from "./change.js";
import type { ShareGroup } from "./group.js";

export interface Turn {
  readonly wallMs: number;
  readonly topics: Pick<MetadataImage, "topic" | "topicById" | "position">;
  readonly settings: Pick<ShareGroupSettings, "sessionTimeoutMs" | "heartbeatIntervalMs" | "assignmentIntervalMs">;
  readonly membersMax: number;
  readonly changes: Changes<ShareGroup, Change>;
}
