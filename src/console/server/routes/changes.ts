/** Changes to topics, their records, and groups. */
import { applyCreate, previewCreate } from "../../../tools/overview/changes/create-topic.js";
import { applyMove, moveTargets, previewMove } from "../../../tools/overview/changes/move-replicas.js";
import { applyReset, previewReset } from "../../../tools/overview/changes/reset-offsets.js";
import { required, texts } from "../body.js";
import { changeRoutes } from "../change-routes.js";
import type { Routes } from "../route.js";

export const CHANGE_ROUTES: Routes = {
  ...changeRoutes("create-topic", {
    formOf: (body) => texts(body, "name", "partitions", "replicas", "settings"),
    preview: previewCreate,
    apply: applyCreate,
  }),
  "move-targets": { get: ({ client }) => moveTargets(client) },
  ...changeRoutes("move-replicas", {
    formOf: (body) => ({ topic: required(body, "topic"), ...texts(body, "partition", "to", "replicas", "throttle") }),
    preview: previewMove,
    apply: applyMove,
  }),
  ...changeRoutes("reset-offsets", {
    formOf: (body) => ({ group: required(body, "group"), ...texts(body, "topic", "to", "shiftBy") }),
    preview: previewReset,
    apply: applyReset,
  }),
};
