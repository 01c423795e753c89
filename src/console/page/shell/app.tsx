/** The frame around every view. */
import type { ComponentChildren } from "preact";
import { useEffect, useErrorBoundary, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { SessionView } from "../../../protocol/reports/session.js";
import { messageOf, onNews } from "../kit/api.js";
import { Loaded } from "../kit/loaded.js";
import { Notice, Page, Time } from "../kit/parts.js";
import { useRoute } from "../kit/route.js";
import { Session } from "../kit/session.js";
import { useView } from "../kit/use-view.js";
import { Header } from "./header.js";
import { Login } from "./login.js";
import { viewAt } from "./routes.js";

export function App() {
  const view = useView<SessionView>("session", {}, { poll: false });
  const session = view.data;
  const { path } = useRoute();
  const awayMs = useAway();
  const isAway = awayMs !== null && session !== undefined;

  useLayoutEffect(() => onNews("logged-out", view.refresh), []);
  useEffect(() => (isAway ? view.refresh : undefined), [isAway]); // it may be back as another build
  useReload(session?.version);
  useFocus(session === undefined ? null : JSON.stringify([session.needsLogin, path]));

  return (
    <>
      <Header session={session} />
      <main tabIndex={-1} class={isAway ? "away" : ""}>
        <div class="away-note" role="alert">
          {isAway && (
            <Notice tone="warn">
              <strong>The console's node does not answer.</strong> What you see is from <Time atMs={awayMs} />. The page
              goes on when the node is back; the console of any other node shows the same cluster.
            </Notice>
          )}
        </div>
        <Loaded view={view}>
          {(session) => (
            <Session.Provider value={session}>
              <Guarded key={JSON.stringify([session.user, path.slice(0, 2)])}>
                {session.needsLogin ? <Login /> : viewAt(path, session)}
              </Guarded>
            </Session.Provider>
          )}
        </Loaded>
      </main>
    </>
  );
}

/** When the server last answered, if it no longer does. */
function useAway(): number | null {
  const [awayMs, setAwayMs] = useState<number | null>(null);
  useLayoutEffect(() => {
    let answeredMs = Date.now();
    const ends = [
      onNews("away", () => setAwayMs(answeredMs)),
      onNews("answered", () => {
        answeredMs = Date.now();
        setAwayMs(null);
      }),
    ];
    return () => ends.forEach((end) => end());
  }, []);
  return awayMs;
}

/** A page and its server are of one build. */
function useReload(version: string | undefined): void {
  const first = useRef(version);
  useEffect(() => {
    first.current ??= version;
    if (version !== undefined && version !== first.current) location.reload();
  }, [version]);
}

/** As after a real navigation, keyboard and screen reader begin at the top: unless the user is typing, or goes through tabs. */
function useFocus(place: string | null): void {
  const before = useRef(place);
  useLayoutEffect(() => {
    const isFirst = before.current === null;
    before.current = place;
    if (isFirst || document.activeElement?.closest(".tabs, .find, .login")) return;
    document.querySelector<HTMLElement>("main h1")?.focus();
    scrollTo(0, 0);
  }, [place]);
}

/** A view that fails leaves the others within reach. */
function Guarded({ children }: { children: ComponentChildren }) {
  const [error, retry] = useErrorBoundary(reportError) as [unknown, () => void];
  if (error === undefined) return <>{children}</>;
  return (
    <Page title="This view has failed" actions={<button onClick={retry}>Try again</button>}>
      <Notice tone="bad">That is a bug in the page; the cluster is not affected. {messageOf(error)}</Notice>
    </Page>
  );
}
