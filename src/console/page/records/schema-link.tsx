/** The subject and version of the schema that a record was read through. */
import type { IdView } from "../../../protocol/reports/subjects.js";
import { subjectHref } from "../kit/route.js";
import { Text } from "../kit/text.js";
import { useView } from "../kit/use-view.js";

/** @param subject is preferred where several have the schema */
export function SchemaLink({ id, subject }: { id: number; subject: string }) {
  const found = useView<IdView>("schema-id", { id, subject }, { poll: false }).data?.found;
  if (found == null) return null;
  return (
    <a href={subjectHref(found.subject, { version: found.version })}>
      <Text text={found.subject} />, version {found.version}
    </a>
  );
}
