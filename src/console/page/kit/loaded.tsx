import type { ComponentChildren } from "preact";
import { Notice } from "./parts.js";
import type { View } from "./use-view.js";

/** A view's data once there is some, with what keeps it from being fresh. */
export function Loaded<T>({ view, children }: { view: View<T>; children: (data: T) => ComponentChildren }) {
  const { data, error, status } = view;
  const isAnnounced = status === 0 && data !== undefined; // the top of the page says that the server is away
  return (
    <>
      {error !== null && !isAnnounced && (
        <Notice tone={data === undefined ? "bad" : "warn"}>
          {error}
          {data !== undefined && <span class="muted"> What follows is the last answer.</span>}
        </Notice>
      )}
      {data === undefined && error === null && <p class="loading">Loading…</p>}
      {data !== undefined && children(data)}
    </>
  );
}
