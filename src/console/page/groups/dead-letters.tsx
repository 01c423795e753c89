/** Lists a share group's dead letters. Each request reads all pending dead letters, so the list does not poll. */
import { quoted } from "../../../platform/format/shell-quoting.js";
import type { DeadLettersView, LetterRow } from "../../../protocol/reports/dead-letter-view-types.js";
import { RedriveLetters } from "../changes/redrive-dead-letters.js";
import { count } from "../kit/format.js";
import { Card, Command, Empty, Loaded, Time } from "../kit/components.js";
import { topicHref } from "../kit/route.js";
import { type Column, Table } from "../kit/table.js";
import { Text } from "../kit/escaped-text.js";
import { useView } from "../kit/use-polled-data.js";
import { Amount, None, TopicLink } from "../kit/links-and-labels.js";

const COLUMNS: readonly Column<LetterRow>[] = [
  { title: "Discarded", wide: true, cell: ({ timestamp }) => <Time atMs={timestamp} /> },
  {
    title: "Record",
    cell: ({ source: { topic, partition, offset } }) => (
      <a href={topicHref(topic, "records", { partition, from: offset })}>{`${topic}-${partition} at ${offset}`}</a>
    ),
  },
  { title: "Deliveries", number: true, wide: true, cell: ({ deliveryCount }) => <Amount of={deliveryCount} /> },
  {
    title: "Reason",
    cell: ({ reason }) => <span class="text">{reason === null ? <None /> : <Text text={reason} />}</span>,
  },
];

export function DeadLetters({ group }: { group: string }) {
  const view = useView<DeadLettersView>("dead-letters", { group }, { poll: false });
  const { topic = null, total = 0, letters = [] } = view.data ?? {};
  const note = topic !== null && (
    <>
      {count(total)} waiting in <TopicLink name={topic} />
      {total > letters.length && `; the oldest ${letters.length} are shown`}
    </>
  );
  const actions = (
    <>
      <button type="button" class="quiet" onClick={view.refresh}>
        Refresh
      </button>
      {topic !== null && <RedriveLetters group={group} />}
    </>
  );
  const empty = topic === null ? <NoTopic group={group} /> : <Empty title="No pending dead letters" />;
  return (
    <Card title="Dead letters" note={note} actions={actions}>
      <Loaded view={view}>
        {() => (
          <Table
            label="Dead letters"
            rows={letters}
            rowKey={({ partition, offset }) => `${partition} ${offset}`}
            columns={COLUMNS}
            empty={empty}
          />
        )}
      </Loaded>
    </Card>
  );
}

function NoTopic({ group }: { group: string }) {
  const topic = `dlq.${group.replaceAll(/[^\w.-]/g, "-").slice(0, 200)}`;
  return (
    <Empty title="This group keeps no dead letters">
      <div class="stack">
        <p>To keep dead letters, configure a dead-letter topic:</p>
        <Command text={`kontiki topics create ${topic} --config errors.deadletterqueue.group.enable=true`} />
        <Command
          text={`kontiki groups alter --config errors.deadletterqueue.topic.name=${topic} -- ${quoted(group)}`}
        />
      </div>
    </Empty>
  );
}
