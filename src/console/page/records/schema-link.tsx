/** A link to the subject and version of the schema that decoded a record. */
import type { IdView } from "../../../protocol/reports/schema-subject-view-types.js";
import { subjectHref } from "../kit/route.js";
import { Text } from "../kit/escaped-text.js";
import { useView } from "../kit/use-polled-data.js";

/** @param subject the preferred subject if the schema is registered under several */
export function SchemaLink({ id, subject }: { id: number; subject: string }) {
  const found = useView<IdView>("schema-id", { id, subject }, { poll: false }).data?.found;
  if (found == null) return null;
  return (
    <a href={subjectHref(found.subject, { version: found.version })}>
      <Text text={found.subject} />, version {found.version}
    </a>
  );
}
