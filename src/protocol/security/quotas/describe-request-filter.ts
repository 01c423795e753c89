/** Filters of DescribeClientQuotas, validated as in Apache Kafka 4.3. */
import { ENTITY_TYPES, type NamedEntity } from "./alter-validation.js";

export interface FilterComponent {
  readonly entityType: string;
  readonly matchType: number;
  readonly match: string | null;
}

export type Filter =
  | { readonly ok: true; fits(entity: NamedEntity): boolean }
  | { readonly ok: false; readonly error: "INVALID_REQUEST" | "UNSUPPORTED_VERSION"; readonly message: string };

const EXACT = 0;
const DEFAULT = 1;
const ANY = 2;

/** @param strict excludes entities that have entity types other than those in the filter */
export function readFilter(components: readonly FilterComponent[], strict: boolean): Filter {
  const seen = new Set<string>();
  for (const { entityType, matchType, match } of components) {
    if (entityType === "") return invalidRequest("Invalid empty entity type.");
    if (seen.has(entityType))
      return invalidRequest(`Entity type ${entityType} cannot appear more than once in the filter.`);
    if (!ENTITY_TYPES.has(entityType))
      return { ok: false, error: "UNSUPPORTED_VERSION", message: `Unsupported entity type ${entityType}` };
    if (matchType === EXACT && match === null)
      return invalidRequest("Request specified MATCH_TYPE_EXACT, but set match string to null.");
    if (matchType !== EXACT && matchType !== DEFAULT && matchType !== ANY)
      return invalidRequest(`Unknown match type ${matchType}`);
    if (matchType !== EXACT && match !== null)
      return invalidRequest(
        `Request specified MATCH_TYPE_${matchType === DEFAULT ? "DEFAULT" : "SPECIFIED"}, but also specified a match string.`,
      );
    seen.add(entityType);
  }
  if (seen.has("ip") && seen.size > 1)
    return invalidRequest(
      "Invalid entity filter component combination. IP filter component should not be used with user or clientId filter component.",
    );
  return {
    ok: true,
    fits: (entity) =>
      (!strict || (components.length > 0 && entity.length === components.length)) &&
      components.every(({ entityType, matchType, match }) => {
        const one = entity.find((part) => part.entityType === entityType);
        return one !== undefined && (matchType === ANY || one.entityName === match);
      }),
  };
}

function invalidRequest(message: string): Filter {
  return { ok: false, error: "INVALID_REQUEST", message };
}
