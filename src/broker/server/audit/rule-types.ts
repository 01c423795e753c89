/** The rules that derive administrative changes from a request and its response. */
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import type { Infer, Input } from "../../../protocol/wire/message.js";
import type { ApiName, Messages, OwnApiName } from "../../../protocol/wire/supported-apis.js";
import type { BrokerServices } from "../api-handler-dependencies.js";
import type { RequestContext } from "../request-context.js";
import type { Change } from "./audit-trail.js";

export type AnyApi = ApiName | OwnApiName;
export type RequestOf<Api extends AnyApi> = Infer<Messages<Api>["request"]>;
export type ResponseOf<Api extends AnyApi> = Input<Messages<Api>["response"]>;

export interface RuleInput {
  readonly services: BrokerServices;
  readonly context: RequestContext;
  /** The metadata before the request. Images are immutable, so old values can be read after the response. */
  readonly image: MetadataImage;
}

/**
 * Runs before the handler. Returns null if the request is no administrative change, and otherwise a function that lists
 * the changes once the response is known. Rules copy individual fields, so that a new secret field is never logged.
 */
export type Rule<Api extends AnyApi> = (
  request: RequestOf<Api>,
  input: RuleInput,
) => ((response: ResponseOf<Api>) => Iterable<Change>) | null;
