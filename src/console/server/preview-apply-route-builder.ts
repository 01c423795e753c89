/**
 * Builds the two routes of a change. `preview-NAME` only returns a plan, and `NAME` applies the same form with that
 * plan.
 */
import { addressText } from "../../platform/world/host-port-format.js";
import type { Applied, Preview } from "../../protocol/reports/console-change-forms.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { aimedAt } from "../../tools/common/suggested-commands.js";
import { type Body, required } from "./json-body-fields.js";
import type { Route, Routes } from "./route-types.js";

interface ChangeSteps<Form> extends Pick<Route, "logged" | "administers"> {
  readonly formOf: (body: Body) => Form;
  readonly preview: (client: KafkaClient, form: Form) => Promise<Preview>;
  readonly apply: (client: KafkaClient, form: Form, plan: string) => Promise<Applied>;
}

export function changeRoutes<Form>(name: string, { formOf, preview, apply, ...rest }: ChangeSteps<Form>): Routes {
  return {
    [`preview-${name}`]: { read: async ({ client, body }) => aimed(client, await preview(client, formOf(body))) },
    [name]: {
      ...rest,
      post: async ({ client, body }) => {
        const { undo, ...applied } = await apply(client, formOf(body), required(body, "plan"));
        return { ...applied, ...(undo !== undefined && { undo: aimed(client, undo) }) };
      },
    },
  };
}

function aimed<One extends { readonly command: string }>(client: KafkaClient, one: One): One {
  return { ...one, command: aimedAt(addressText(client.address), one.command) };
}
