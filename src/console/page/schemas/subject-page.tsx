/** The page for one subject. It shows the version, or the diff of two versions, that the URL selects. */
import { useMemo } from "preact/hooks";
import type { Subject, SubjectVersion, SubjectView } from "../../../protocol/reports/schema-subject-view-types.js";
import { AddSchema } from "../changes/add-schema.js";
import { count, plural } from "../kit/format.js";
import { Card, Empty, Facts, Field, Loaded, Notice, Page } from "../kit/components.js";
import { href, setParams, subjectHref, useParam } from "../kit/route.js";
import { type Column, Table } from "../kit/table.js";
import { Text } from "../kit/escaped-text.js";
import { useView } from "../kit/use-polled-data.js";
import { save } from "../records/download.js";
import { aroundChanges, differenceOf, type Line } from "./line-diff.js";
import { Listing } from "./schema-source-view.js";
import { prettyLines } from "./pretty-print.js";
import { RegistryOff, SCHEMAS_EVERY_MS } from "./subjects-page.js";
import { TYPE_NAMES } from "./type-names.js";

const ENDINGS = { AVRO: "avsc", PROTOBUF: "proto", JSON: "json" };
/** The dropdown lists only this many of the newest versions. The URL can select any version. */
const CHOICES_MAX = 2_000;

export function SubjectPage({ name }: { name: string }) {
  const [[version], [against]] = [useParam("version"), useParam("against")];
  const view = useView<SubjectView>("subject", { name, version, against }, { everyMs: SCHEMAS_EVERY_MS });
  const versions = view.data?.subject?.versions;
  return (
    <Page
      title={name}
      crumbs={[["Schemas", href(["schemas"])]]}
      actions={view.data?.subject && <AddSchema subject={name} like={view.data.subject.shown} />}
      lead={versions ? plural(versions.length, "version") : "\u00a0"}
    >
      <Loaded view={view}>
        {({ subject }) => (subject === null ? <RegistryOff /> : <Versions name={name} subject={subject} />)}
      </Loaded>
    </Page>
  );
}

function Versions({ name, subject }: { name: string; subject: Subject }) {
  const { versions, shown, against, level, isOwnLevel } = subject;
  const saveShown = () => save(`${name}-${shown.version}.${ENDINGS[shown.type]}`, [shown.schema]);
  return (
    <>
      <div class="card">
        <div class="row version-choice">
          <Choice label="Version" param="version" none={`latest (${versions.at(-1)})`} versions={versions} />
          <Choice label="Compare with" param="against" none="none" versions={versions} />
        </div>
        <Facts
          of={[
            ["Type", TYPE_NAMES[shown.type]],
            ["Id", shown.id],
            ["Compatibility", isOwnLevel ? level : `${level}, the default`],
          ]}
        />
      </div>
      {shown.references.length > 0 && (
        <Card title="References">
          <Table label="References" columns={REFERENCE_COLUMNS} rows={shown.references} rowKey={(one) => one.name} />
        </Card>
      )}
      <Card
        title={against === null ? `Version ${shown.version}` : `From version ${against.version} to ${shown.version}`}
        actions={
          <button type="button" class="quiet" onClick={saveShown}>
            Save version {shown.version}
          </button>
        }
      >
        {against === null ? <Whole version={shown} /> : <Changes before={against} after={shown} />}
      </Card>
    </>
  );
}

function Choice(props: { label: string; param: string; none: string; versions: readonly number[] }) {
  const [chosen] = useParam(props.param);
  const { versions } = props;
  const offered = versions.filter((one, i) => i >= versions.length - CHOICES_MAX || String(one) === chosen).reverse();
  return (
    <Field label={props.label}>
      <select value={chosen} onChange={(event) => setParams({ [props.param]: event.currentTarget.value })}>
        <option value="">{props.none}</option>
        {offered.map((one) => (
          <option key={one} value={one}>
            {one}
          </option>
        ))}
      </select>
    </Field>
  );
}

const REFERENCE_COLUMNS: readonly Column<SubjectVersion["references"][number]>[] = [
  {
    title: "Name",
    cell: ({ name }) => (
      <span class="text">
        <Text text={name} />
      </span>
    ),
  },
  {
    title: "Subject",
    cell: ({ subject, version }) => (
      <a href={subjectHref(subject, { version })}>
        <Text text={subject} />
      </a>
    ),
  },
  { title: "Version", number: true, cell: ({ version }) => version },
];

/** The memoization key. Object identity would not work, because each poll returns new objects. */
const keyOf = ({ id, version }: SubjectVersion) => `${id} ${version}`;

function Whole({ version }: { version: SubjectVersion }) {
  return useMemo(() => {
    const lines = prettyLines(version.schema).map((text, i): Line => ({ kind: "same", text, number: i + 1 }));
    return <Listing label="Schema" lines={lines} />;
  }, [keyOf(version)]);
}

function Changes({ before, after }: { before: SubjectVersion; after: SubjectVersion }) {
  return useMemo(() => {
    const { lines, isRough } = differenceOf(comparedLines(before, after), comparedLines(after, before));
    const [added = 0, removed = 0] = ["added", "removed"].map(
      (kind) => lines.filter((one) => one.kind === kind).length,
    );
    if (added + removed === 0) return <Empty title="These versions have the same schema" />;
    return (
      <>
        <p role="status">
          {plural(added, "line")} added (+), {count(removed)} removed (−)
        </p>
        {isRough && (
          <Notice>
            The versions differ too much: all lines between the first and last change are shown as replaced.
          </Notice>
        )}
        <Listing label="Difference" lines={aroundChanges(lines)} />
      </>
    );
  }, [keyOf(before), keyOf(after)]);
}

/** Returns the lines to diff. A differing type or reference is appended as a comment, as it may be the only change. */
function comparedLines(version: SubjectVersion, other: SubjectVersion): readonly string[] {
  const commentsOf = ({ type, references }: SubjectVersion) => [
    `// type: ${TYPE_NAMES[type]}`,
    ...references.map((one) => `// reference ${one.name}: ${one.subject}, version ${one.version}`),
  ];
  const others = new Set(commentsOf(other));
  return [...prettyLines(version.schema), ...commentsOf(version).filter((line) => !others.has(line))];
}
