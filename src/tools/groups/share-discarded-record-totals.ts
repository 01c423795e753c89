/** Sums and formats a share group's discarded records that have been neither redriven nor dismissed. */
import { counted, thousands } from "../../platform/base/plurals.js";
import { type GivenUp, openGivenUp } from "../../client/admin/share-groups.js";

export type OpenGivenUp = ReturnType<typeof openGivenUp>;

export function sumGivenUp(partitions: readonly { readonly givenUp?: GivenUp | null }[]): OpenGivenUp {
  const open = partitions.map(({ givenUp }) => openGivenUp(givenUp ?? undefined));
  const sum = (of: keyof OpenGivenUp) => open.reduce((total, counts) => total + counts[of], 0);
  return { lettered: sum("lettered"), dropped: sum("dropped"), count: sum("count") };
}

/** Formats the counts, as in `5 records, with dead letters`. */
export function givenUpText({ lettered, dropped, count }: OpenGivenUp): string {
  const letters = count === 1 ? "a dead letter" : "dead letters";
  const how =
    lettered > 0 && dropped > 0
      ? `${thousands(lettered)} with dead letters and ${thousands(dropped)} without`
      : `${lettered > 0 ? "with" : "without"} ${letters}`;
  return `${counted(count, "record")}, ${how}`;
}
