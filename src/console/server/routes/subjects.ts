/** Routes for the schema registry's subjects. */
import { UsageError } from "../../../client/cluster/errors.js";
import { RegistryResponseError } from "../../../client/schemas/errors.js";
import { INT32_MAX } from "../../../tools/common/parse-option-values.js";
import { applyAddSchema, previewAddSchema } from "../../../tools/console-views/changes/add-schema.js";
import { subjectsView, subjectView, versionOfId } from "../../../tools/console-views/subjects.js";
import { required, texts } from "../json-body-fields.js";
import { changeRoutes } from "../preview-apply-route-builder.js";
import { HttpError } from "../responses.js";
import type { Routes } from "../route-types.js";

export const SUBJECT_ROUTES: Routes = {
  subjects: { get: ({ client, query }) => subjectsView(client, query.list(["name"])).catch(throwAsHttpError) },
  subject: {
    get: ({ client, query }) =>
      subjectView(client, query.required("name"), {
        version: query.integer("version", 1, INT32_MAX) ?? "latest",
        against: query.integer("against", 1, INT32_MAX),
      }).catch(throwAsHttpError),
  },
  ...changeRoutes("add-schema", {
    formOf: (body) => ({ schema: required(body, "schema"), ...texts(body, "subject", "type", "references") }),
    preview: (client, form) => previewAddSchema(client, form).catch(throwAsHttpError),
    apply: (client, form, plan) => applyAddSchema(client, form, plan).catch(throwAsHttpError),
    logged: ["subject", "type"],
  }),
  "schema-id": {
    get: ({ client, query }) => {
      const id = query.integer("id", 0, INT32_MAX);
      if (id === null) throw new UsageError("id is missing: add id=... to the URL");
      return versionOfId(client, id, query.text("subject") ?? "").catch(throwAsHttpError);
    },
  },
};

/** Maps registry errors to HTTP statuses, from which the page decides whether to keep its data and when to retry. */
function throwAsHttpError(error: unknown): never {
  if (!(error instanceof RegistryResponseError)) throw error;
  const { status, message } = error;
  throw new HttpError(status === 403 || status === 404 ? status : status >= 500 ? 503 : 422, message);
}
