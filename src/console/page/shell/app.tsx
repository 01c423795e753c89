/** The root component: the common page layout, and routing from URLs to views. */
import type { ComponentChildren } from "preact";
import { useEffect, useErrorBoundary, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { SessionView } from "../../../protocol/reports/console-session.js";
import { AccessPage } from "../access/access-page.js";
import { BrokerPage } from "../access/broker-settings-page.js";
import { ClusterPage } from "../cluster/cluster-page.js";
import { FindPage } from "../cluster/search-results-page.js";
import { PartitionPage } from "../explain/partition-page.js";
import { GroupPage } from "../groups/group-page.js";
import { GroupsPage } from "../groups/groups-page.js";
import { messageOf, onNews } from "../kit/api.js";
import { Loaded, Notice, Page, Time, Empty } from "../kit/components.js";
import { useRoute } from "../kit/route.js";
import { Session } from "../kit/session.js";
import { useView } from "../kit/use-polled-data.js";
import { PlayerPage } from "../quorum/simulation-player-page.js";
import { QuorumPage } from "../quorum/quorum-page.js";
import { SubjectPage } from "../schemas/subject-page.js";
import { SubjectsPage } from "../schemas/subjects-page.js";
import { TopicPage } from "../topics/topic-page.js";
import { TopicsPage } from "../topics/topics-page.js";
import { Header } from "./header.js";
import { Login } from "./login.js";

export function App() {
  const view = useView<SessionView>("session", {}, { poll: false });
  const session = view.data;
  const { path } = useRoute();
  const awayMs = useAway();
  const isAway = awayMs !== null && session !== undefined;

  useLayoutEffect(() => onNews("logged-out", view.refresh), []);
  // Reload the session when the server is back, because it may run a different version.
  useEffect(() => (isAway ? view.refresh : undefined), [isAway]);
  useReload(session?.version);
  useFocus(session === undefined ? null : JSON.stringify([session.needsLogin, path]));

  return (
    <>
      <Header session={session} />
      <main tabIndex={-1} class={isAway ? "away" : ""}>
        <div class="away-note" role="alert">
          {isAway && (
            <Notice tone="warn">
              <strong>The console's node does not respond.</strong> What you see is from <Time atMs={awayMs} />. The
              page resumes when the node is back; the console of any other node shows the same cluster.
            </Notice>
          )}
        </div>
        <Loaded view={view}>
          {(session) => (
            <Session.Provider value={session}>
              <Guarded key={JSON.stringify([session.user, path.slice(0, path[0] === "access" ? 1 : 2)])}>
                {session.needsLogin ? <Login /> : viewAt(path, session)}
              </Guarded>
            </Session.Provider>
          )}
        </Loaded>
      </main>
    </>
  );
}

/** Returns the time of the last response while the server is unreachable, and null otherwise. */
function useAway(): number | null {
  const [awayMs, setAwayMs] = useState<number | null>(null);
  useLayoutEffect(() => {
    let lastResponseMs = Date.now();
    const ends = [
      onNews("away", () => setAwayMs(lastResponseMs)),
      onNews("answered", () => {
        lastResponseMs = Date.now();
        setAwayMs(null);
      }),
    ];
    return () => ends.forEach((end) => end());
  }, []);
  return awayMs;
}

/** Reloads the page when the server's version changes, because both must come from the same build. */
function useReload(version: string | undefined): void {
  const first = useRef(version);
  useEffect(() => {
    first.current ??= version;
    if (version !== undefined && version !== first.current) location.reload();
  }, [version]);
}

/** Moves the focus to the top after a route change, like a page load, unless the user is typing or switching tabs. */
function useFocus(route: string | null): void {
  const before = useRef(route);
  useLayoutEffect(() => {
    const isFirst = before.current === null;
    before.current = route;
    if (isFirst || document.activeElement?.closest(".tabs, .find, .login")) return;
    document.querySelector<HTMLElement>("main h1")?.focus();
    scrollTo(0, 0);
  }, [route]);
}

/** An error boundary, which keeps navigation working if a view throws. */
function Guarded({ children }: { children: ComponentChildren }) {
  const [error, retry] = useErrorBoundary(reportError) as [unknown, () => void];
  if (error === undefined) return <>{children}</>;
  return (
    <Page title="This view has failed" actions={<button onClick={retry}>Try again</button>}>
      <Notice tone="bad">That is a bug in the page; the cluster is not affected. {messageOf(error)}</Notice>
    </Page>
  );
}

/** Returns the view for a URL path. */
function viewAt([section, name, tab, partition]: readonly string[], { hasCluster }: SessionView) {
  if (!hasCluster) return <PlayerPage />;
  if (section === undefined) return <ClusterPage />;
  if (section === "quorum") return <QuorumPage />;
  if (section === "access") return <AccessPage tab={name} />;
  if (section === "brokers") return <BrokerPage id={name} />;
  if (section === "find") return <FindPage />;
  if (section === "topics") {
    if (name === undefined || name === "") return <TopicsPage />;
    if (tab === "partitions" && partition) return <PartitionPage key={partition} topic={name} partition={partition} />;
    return <TopicPage name={name} tab={tab} />;
  }
  if (section === "schemas") return name ? <SubjectPage name={name} /> : <SubjectsPage />;
  if (section === "groups") return name === undefined ? <GroupsPage /> : <GroupPage name={name} tab={tab} />;
  return (
    <Page title="No such page">
      <Empty title="The console has nothing at this address">
        Begin at <a href="#/">the cluster</a>.
      </Empty>
    </Page>
  );
}
