/** The page that lists the subjects of the schema registry. */
import type { SubjectRow, SubjectsView } from "../../../protocol/reports/schema-subject-view-types.js";
import { AddSchema } from "../changes/add-schema.js";
import { plural } from "../kit/format.js";
import { Filter, Pager, useList } from "../kit/list-filter-controls.js";
import { Command, Empty, Loaded, Page } from "../kit/components.js";
import { href, subjectHref, useRoute } from "../kit/route.js";
import { useSession } from "../kit/session.js";
import { type Column, Table } from "../kit/table.js";
import { Text } from "../kit/escaped-text.js";
import { useView } from "../kit/use-polled-data.js";
import { TYPE_NAMES } from "./type-names.js";

/** The poll interval is long, because schemas rarely change. */
export const SCHEMAS_EVERY_MS = 15_000;

export function SubjectsPage() {
  const { query, order } = useList("name", ["name"]);
  const view = useView<SubjectsView>("subjects", query, { everyMs: SCHEMAS_EVERY_MS });
  const empty = useRoute().query.has("search") ? <NoMatch /> : <NoSubjects />;
  const subjects = view.data?.subjects;
  return (
    <Page title="Schemas" actions={subjects && <AddSchema />}>
      <div class="card">
        {subjects !== null && (
          <div class="row">
            <Filter label="Filter by name" />
            <span class="muted total" role="status">
              {subjects && plural(subjects.total, "subject")}
            </span>
          </div>
        )}
        <Loaded view={view}>
          {({ subjects }) =>
            subjects === null ? (
              <RegistryOff />
            ) : (
              <>
                <Table
                  label="Subjects"
                  rowKey={({ name }) => name}
                  columns={COLUMNS}
                  rows={subjects.rows}
                  {...{ order, empty }}
                />
                <Pager of={subjects} />
              </>
            )
          }
        </Loaded>
      </div>
    </Page>
  );
}

const COLUMNS: readonly Column<SubjectRow>[] = [
  {
    title: "Subject",
    sort: "name",
    cell: ({ name }) => (
      <a href={subjectHref(name)}>
        <Text text={name} />
      </a>
    ),
  },
  { title: "Type", cell: ({ latest }) => (latest === null ? "–" : TYPE_NAMES[latest.type]) },
  { title: "Latest version", number: true, cell: ({ latest }) => latest?.version ?? "–" },
  { title: "Id", number: true, wide: true, cell: ({ latest }) => latest?.id ?? "–" },
];

export const RegistryOff = () => (
  <Empty title="The schema registry is off">
    To turn it on, add this setting to every broker, and restart them one at a time.
    <Command text="kontiki.schemas.listener=8081" />
  </Empty>
);

const NoMatch = () => (
  <Empty title="No subject matches">
    <a href={href(["schemas"])}>Show all subjects</a>
  </Empty>
);

function NoSubjects() {
  const { user } = useSession();
  return (
    <Empty title={user === null ? "No schemas yet" : `No subjects whose topic ${user} may describe`}>
      A serializer registers its schema with its first record. Or add one from a file.
      <Command text="kontiki schemas add orders-value order.avsc" />
    </Empty>
  );
}
