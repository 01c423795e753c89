/** Routes that change topics, records and groups. */
import {
  applyAddPartitions,
  applyConfigure,
  previewAddPartitions,
  previewConfigure,
} from "../../../tools/console-views/changes/alter-topic.js";
import { applyCreate, previewCreate } from "../../../tools/console-views/changes/create-topic.js";
import {
  applyDeleteGroup,
  applyDeleteOffsets,
  previewDeleteGroup,
  previewDeleteOffsets,
} from "../../../tools/console-views/changes/delete-group.js";
import { applyDelete, previewDelete } from "../../../tools/console-views/changes/delete-topic.js";
import { applyEmpty, previewEmpty } from "../../../tools/console-views/changes/empty-topic.js";
import { applyMove, moveTargets, previewMove } from "../../../tools/console-views/changes/move-replicas.js";
import { applyProduce, previewProduce } from "../../../tools/console-views/changes/produce-record.js";
import {
  applyRedrive,
  deadLettersView,
  previewRedrive,
} from "../../../tools/console-views/changes/redrive-dead-letters.js";
import { applyReset, previewReset } from "../../../tools/console-views/changes/reset-offsets.js";
import { required, text, texts } from "../json-body-fields.js";
import { changeRoutes } from "../preview-apply-route-builder.js";
import type { Routes } from "../route-types.js";
import { produceFormOf } from "./produce-form.js";

export const CHANGE_ROUTES: Routes = {
  ...changeRoutes("create-topic", {
    formOf: (body) => texts(body, "name", "partitions", "replicas", "settings"),
    preview: previewCreate,
    apply: applyCreate,
  }),
  ...changeRoutes("configure-topic", {
    formOf: (body) => ({
      topic: required(body, "topic"),
      name: required(body, "name"),
      value: body["value"] === null ? null : text(body, "value"),
    }),
    preview: previewConfigure,
    apply: applyConfigure,
  }),
  ...changeRoutes("add-partitions", {
    formOf: (body) => ({ topic: required(body, "topic"), ...texts(body, "partitions") }),
    preview: previewAddPartitions,
    apply: applyAddPartitions,
  }),
  ...changeRoutes("empty-topic", {
    formOf: (body) => ({ topic: required(body, "topic"), ...texts(body, "partitions", "before") }),
    preview: previewEmpty,
    apply: applyEmpty,
  }),
  ...changeRoutes("delete-topic", {
    formOf: (body) => ({ topic: required(body, "topic") }),
    preview: previewDelete,
    apply: applyDelete,
  }),
  ...changeRoutes("produce-record", {
    formOf: produceFormOf,
    preview: previewProduce,
    apply: applyProduce,
    logged: ["topic", "partition"],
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
  ...changeRoutes("delete-offsets", {
    formOf: (body) => ({ group: required(body, "group"), topic: required(body, "topic") }),
    preview: previewDeleteOffsets,
    apply: applyDeleteOffsets,
  }),
  ...changeRoutes("delete-group", {
    formOf: (body) => ({ group: required(body, "group") }),
    preview: previewDeleteGroup,
    apply: applyDeleteGroup,
  }),
  "dead-letters": { get: ({ client, query }) => deadLettersView(client, query.required("group")) },
  ...changeRoutes("redrive-letters", {
    formOf: (body) => ({ group: required(body, "group"), ...texts(body, "to", "max") }),
    preview: previewRedrive,
    apply: applyRedrive,
  }),
};
