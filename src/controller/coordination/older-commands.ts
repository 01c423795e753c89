/**
 * Commands as nodes send them below feature level 3: fields of a command that older controllers know and answer with no result, since one of a kind that they do not know would
 * end the broker's session. "give-up" is sent so at every level.
 */
import type { NodeId } from "../../platform/base/ids.js";
import { OWN_RECORDS_LEVEL } from "../metadata/records.js";
import type { AdminCommand, CommandOf, SecurityAlteration } from "./admin.js";

export type OlderCommand =
  | (CommandOf<"reassign-partitions"> & {
      readonly unregister?: NodeId;
      readonly upgrade?: true;
      readonly level?: number;
      readonly giveUp?: CommandOf<"give-up">;
    })
  | (CommandOf<"incremental-alter-configs"> & { readonly security?: readonly SecurityAlteration[] });

/** The newest level that builds knew which ask for an upgrade without naming one. */
const UNNAMED_LEVEL = 2;

/** @param featureLevel of the cluster */
export function toOlder(command: AdminCommand, featureLevel: number): AdminCommand | OlderCommand {
  const nothing = { kind: "reassign-partitions", partitions: [], factorMayChange: true } as const;
  if (command.kind === "give-up") return { ...nothing, giveUp: command };
  if (featureLevel >= OWN_RECORDS_LEVEL) return command;
  switch (command.kind) {
    case "unregister-broker":
      return { ...nothing, unregister: command.broker };
    case "raise-feature-level":
      return { ...nothing, upgrade: true, level: command.level };
    case "alter-security":
      return {
        kind: "incremental-alter-configs",
        resources: [],
        validateOnly: false,
        security: command.alterations,
      };
    default:
      return command;
  }
}

export function fromOlder(command: AdminCommand | OlderCommand): AdminCommand {
  if ("upgrade" in command && command.upgrade === true)
    return { kind: "raise-feature-level", level: command.level ?? UNNAMED_LEVEL };
  if ("unregister" in command && command.unregister !== undefined)
    return { kind: "unregister-broker", broker: command.unregister };
  if ("giveUp" in command && command.giveUp !== undefined) return command.giveUp;
  if ("security" in command && command.security !== undefined)
    return { kind: "alter-security", alterations: command.security };
  return command;
}
