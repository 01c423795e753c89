/**
 * Encodes newer admin commands for clusters below feature level 3. An unknown command kind would make an older
 * controller close the session. Such commands are therefore sent as extra fields of a known, empty command, for which
 * an older controller returns no results. "give-up" uses this encoding at every level.
 */
import type { NodeId } from "../../platform/base/branded-id-types.js";
import { OWN_RECORDS_LEVEL } from "../metadata/records.js";
import type { AdminCommand, CommandOf, SecurityAlteration } from "./admin-command-types.js";

export type OlderCommand =
  | (CommandOf<"reassign-partitions"> & {
      readonly unregister?: NodeId;
      readonly upgrade?: true;
      readonly level?: number;
      readonly giveUp?: CommandOf<"give-up">;
    })
  | (CommandOf<"incremental-alter-configs"> & { readonly security?: readonly SecurityAlteration[] });

/** The feature level implied by an upgrade request from a build that does not specify one. */
const UNNAMED_LEVEL = 2;

/** @param featureLevel the cluster's current feature level */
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
