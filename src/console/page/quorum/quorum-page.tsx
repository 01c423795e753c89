/** The page that shows the live cluster's Raft quorum or ZooKeeper ensemble. */
import { useMemo, useRef } from "preact/hooks";
import { closeUp, electionsIn, withLatestView } from "../../drawings/role-history.js";
import { timeLine } from "../../drawings/node-role-timeline.js";
import type { Moment, QuorumView } from "../../../protocol/reports/quorum-view-types.js";
import { dateTime } from "../kit/format.js";
import { Card, Command, Empty, Loaded, Notice, Page } from "../kit/components.js";
import { useParam } from "../kit/route.js";
import { useView } from "../kit/use-polled-data.js";
import { Figure, MomentCards, usePictureStyle } from "./diagram-renderer.js";

const EVERY_MS = 2_000;
const PERIODS = [
  ["1 min", 1],
  ["10 min", 10],
  ["1 h", 60],
  ["24 h", 1_440],
] as const;

export function QuorumPage() {
  usePictureStyle();
  const view = useView<QuorumView>("quorum", {}, { everyMs: EVERY_MS });
  const isZooKeeper = view.data?.moment?.kind === "zookeeper";
  return (
    <Page
      title={isZooKeeper ? "ZooKeeper" : "Quorum"}
      lead={
        isZooKeeper
          ? "One broker is the controller until its ZooKeeper session ends."
          : "The controllers elect a leader, which writes every metadata change to a log. Elections and commits both require a majority."
      }
    >
      <Loaded view={view}>
        {(view) =>
          view.moment === null ? (
            <Empty title="Nothing to draw">{view.notes.join(" ")}</Empty>
          ) : (
            <Live view={view} moment={view.moment} />
          )
        }
      </Loaded>
    </Page>
  );
}

function Live({ view, moment }: { view: QuorumView; moment: Moment }) {
  const seen = useRef<QuorumView | null>(null);
  const { lanes, atMs } = useMemo(() => (seen.current = withLatestView(seen.current, view)), [view]);
  const [chosen, choose] = useParam("minutes");
  const minutes = PERIODS.find(([, one]) => String(one) === chosen)?.[1] ?? 1;
  const { kind } = moment;
  const recent = { fromMs: atMs - minutes * 60_000, untilMs: atMs, zeroMs: atMs, zeroLabel: "now" };
  const election = electionsIn(lanes).at(-1);
  return (
    <div class="stack">
      {view.notes.map((note) => (
        <Notice key={note}>{note}</Notice>
      ))}
      <div class={`moment ${kind}`}>
        <MomentCards moment={moment} />
      </div>
      <Card
        title="Roles over time"
        actions={
          <select aria-label="Period" value={minutes} onChange={(event) => choose(event.currentTarget.value)}>
            {PERIODS.map(([name, value]) => (
              <option value={value}>Last {name}</option>
            ))}
          </select>
        }
      >
        <Figure draw={(width) => timeLine({ kind, lanes, ...recent }, width)} />
      </Card>
      {election && (
        <Card title="The last election, close up" note={`${dateTime(election.fromMs)}, by the clock of each node`}>
          <Figure draw={(width) => timeLine({ kind, lanes, ...closeUp(election, atMs) }, width)} />
        </Card>
      )}
      <p class="muted">To see elections step by step, with the rule behind each step:</p>
      <Command text={`kontiki simulate --watch${kind === "raft" ? "" : " --coordination zookeeper"}`} />
    </div>
  );
}
