/** Errors of brokers, and the right that a refused user lacks, as "kontiki acls add" takes it. */
import { isRetriable } from "../connection/retriable.js";
import type { ApiName } from "../../protocol/wire/apis.js";
import { errorName } from "../../protocol/wire/errors.js";
import type { AclOperation } from "../../protocol/security/acl/operation.js";
import { Retriable } from "./faults.js";
import { CliError } from "./errors.js";
import { quoted } from "../../platform/format/shell.js";

/** The first right that each request of our commands needs. A test compares it with the brokers' own table. */
export const FIRST_RIGHTS = {
  Metadata: "describe topic",
  Produce: "write topic",
  Fetch: "read topic",
  CreateTopics: "create topic",
  DeleteTopics: "delete topic",
  CreatePartitions: "alter topic",
  IncrementalAlterConfigs: "alter-configs topic",
  FindCoordinator: "describe group",
  DescribeGroups: "describe group",
  ConsumerGroupDescribe: "describe group",
  OffsetFetch: "describe group",
  OffsetCommit: "read group",
  OffsetDelete: "delete group",
  DeleteGroups: "delete group",
  DescribeAcls: "describe cluster",
  CreateAcls: "alter cluster",
  DeleteAcls: "alter cluster",
  AlterReplicaLogDirs: "alter cluster",
  DescribeLogDirs: "describe cluster",
  DescribeClientQuotas: "describe-configs cluster",
  AlterClientQuotas: "alter-configs cluster",
  DescribeUserScramCredentials: "describe cluster",
  AlterUserScramCredentials: "alter cluster",
} as const satisfies { readonly [api in ApiName]?: `${AclOperation} ${"topic" | "group" | "cluster"}` };

/** DescribeConfigs needs its right on whatever it describes. */
const RIGHTS = {
  ...FIRST_RIGHTS,
  DescribeTopicConfigs: "describe-configs topic",
  DescribeClusterConfigs: "describe-configs cluster",
} as const;

/** Follows an error message; empty where the error is no missing right. @param name  of the topic or group */
export function missingRight(api: keyof typeof RIGHTS, errorCode: number, name = ""): string {
  const [operation, type = ""] = RIGHTS[api].split(" ");
  if (errorName(errorCode) !== `${type.toUpperCase()}_AUTHORIZATION_FAILED`) return "";
  return allowedBy(`--${type}${type === "cluster" ? "" : ` ${quoted(name)}`} --operation ${operation}`);
}

/** The part of a response that says why a request was refused. */
export interface Refusal {
  readonly errorCode: number;
  readonly errorMessage?: string | null;
}

/** @param api of the request, for the right that the user may lack. @param name of the topic or group */
export function refusalOf(what: string, refusal: Refusal, api: keyof typeof RIGHTS | null = null, name = ""): CliError {
  return new CliError(textOf(what, refusal, api === null ? "" : missingRight(api, refusal.errorCode, name)));
}

/** @param advice follows the broker's message. @returns Retriable if a retry may help, CliError otherwise */
export function errorOf(what: string, refusal: Refusal, advice = ""): CliError {
  const [name, text] = [errorName(refusal.errorCode), textOf(what, refusal, advice)];
  const isFinal = name === "CORRUPT_MESSAGE"; // Kafka's producers send such a batch again; a reader would wait for ever
  return isRetriable(name) && !isFinal ? new Retriable(text) : new CliError(text);
}

function textOf(what: string, { errorCode, errorMessage }: Refusal, advice: string): string {
  return `${what}: ${errorName(errorCode)}${errorMessage ? `: ${errorMessage}` : ""}${advice}`;
}

const ALLOW = '"kontiki acls add --allow ';

/** @param rights  options of "kontiki acls add" */
export function allowedBy(rights: string): string {
  return `; an administrator can allow it with ${ALLOW}USER ${rights}"`;
}

/** Puts the name of the user into such advice, quoted for a shell. */
export function adviceFor(user: string, message: string): string {
  return message.replaceAll(`${ALLOW}USER `, () => `${ALLOW}${quoted(user)} `);
}
