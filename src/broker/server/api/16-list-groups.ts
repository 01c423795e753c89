/**
 * ListGroups, versions 0-5: lists the groups that this broker coordinates. Clients send it to every broker.
 *
 *   v4  the groups' states, and a filter by state (KIP-518)
 *   v5  the same for types (KIP-848)
 *
 * With DESCRIBE on the cluster a client sees all groups, otherwise those that it may describe. Other brokers see all
 * groups, so that the schema registry can detect other registries.
 */
import { errorCode } from "../../../protocol/wire/errors.js";
import { LongList } from "../../../protocol/wire/long-list.js";
import { ListGroupsResponse } from "../../../protocol/wire/messages/16-list-groups.js";
import { NODE } from "../../../protocol/security/principal.js";
import { handler } from "../api-handler-wrapper.js";

export const listGroups = handler("ListGroups", (services, request, context) =>
  services.groups.listings.run(async () => {
    const listed = await services.groups.list({ states: request.statesFilter, types: request.typesFilter });
    if (!listed.ok) return { body: { errorCode: errorCode(listed.error), groups: [] } };
    const mayDescribeAll = context.connection.principal === NODE || context.could("describe", "cluster");
    const groups = new LongList<{ groupId: string; protocolType: string; groupState: string; groupType: string }>(
      ListGroupsResponse,
      "groups",
      context.version,
    );
    await services.groups.world.slices.forEach("ListGroups", listed.value, ({ groupId, protocolType, state, type }) => {
      if (mayDescribeAll || context.could("describe", "group", groupId))
        groups.push({ groupId, protocolType, groupState: state, groupType: type });
    });
    return { body: { errorCode: errorCode("NONE"), groups: groups.finish() } };
  }),
);
