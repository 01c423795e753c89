/** Small UI components shared by all views. */
import type { ComponentChildren } from "preact";
import { useContext, useId, useLayoutEffect, useRef, useState, useEffect } from "preact/hooks";
import { clock, dateTime, day, isDate } from "./format.js";
import { marked, spelledOut } from "./escaped-text.js";
import { Session } from "./session.js";
import type { View } from "./use-polled-data.js";

export type Tone = "good" | "warn" | "bad" | "plain" | "accent";

interface PageProps {
  title: string;
  /** The breadcrumbs, as pairs of label and URL. */
  crumbs?: readonly (readonly [string, string])[];
  actions?: ComponentChildren;
  lead?: ComponentChildren;
  children?: ComponentChildren;
}

export function Page({ title, crumbs = [], actions, lead, children }: PageProps) {
  // The cluster comes first, because a narrow tab shows only the beginning.
  const tabTitle = [useContext(Session)?.clusterName ?? [], spelledOut(title), "Kontiki"].flat().join(" · ");
  useLayoutEffect(() => void (document.title = tabTitle), [tabTitle]);
  return (
    <>
      <div class="page-head">
        <div>
          {crumbs.length > 0 && (
            <nav class="crumbs" aria-label="Breadcrumbs">
              {crumbs.map(([text, to]) => (
                <a href={to}>{text}</a>
              ))}
            </nav>
          )}
          <h1 tabIndex={-1}>{marked(title)}</h1>
          {lead && <div class="lead">{lead}</div>}
        </div>
        {actions && <div class="row">{actions}</div>}
      </div>
      {children}
    </>
  );
}

interface CardProps {
  title: string;
  actions?: ComponentChildren;
  note?: ComponentChildren;
  children?: ComponentChildren;
}

export function Card({ title, actions, note, children }: CardProps) {
  return (
    <section class="card">
      <div class="card-head">
        <h2>{title}</h2>
        {note && <span class="muted">{note}</span>}
        {actions && <div class="row">{actions}</div>}
      </div>
      {children}
    </section>
  );
}

const SIGNS = { good: "M4.8 8.3l2.2 2.2 4.2-4.7", warn: "M8 6v3.2M8 11.8v.1", bad: "M5.6 5.6l4.8 4.8m0-4.8l-4.8 4.8" };
const SHAPES = {
  good: "M8 1a7 7 0 100 14A7 7 0 008 1z",
  warn: "M8 1.5L15 14H1z",
  bad: "M5 1h6l4 4v6l-4 4H5l-4-4V5z",
};

/** A status icon. Each tone has a distinct shape for colour-blind users. */
export function Sign({ tone }: { tone: Tone }) {
  if (tone === "plain" || tone === "accent") return null;
  return (
    <svg class={`sign ${tone}`} viewBox="0 0 16 16" aria-hidden="true">
      <path d={SHAPES[tone]} />
      <path d={SIGNS[tone]} />
    </svg>
  );
}

export function Badge({ tone = "plain", children }: { tone?: Tone; children: ComponentChildren }) {
  return (
    <span class={`badge ${tone}`}>
      <Sign tone={tone} />
      {children}
    </span>
  );
}

export function Notice({ tone = "plain", children }: { tone?: Tone; children: ComponentChildren }) {
  return (
    <div class={`notice ${tone}`} role={tone === "bad" ? "alert" : "status"}>
      <Sign tone={tone} />
      <div>{marked(children, { hasLines: true })}</div>
    </div>
  );
}

/** The placeholder for an empty view, with a hint on what to do next. */
export function Empty({ title, children }: { title: string; children?: ComponentChildren }) {
  return (
    <div class="empty">
      <strong>{marked(title)}</strong>
      {children && <div>{children}</div>}
    </div>
  );
}

export function Command({ text }: { text: string }) {
  const code = useRef<HTMLElement>(null);
  const [outcome, setOutcome] = useState<"Copied" | "Selected" | null>(null);
  useLayoutEffect(() => {
    const timer = outcome === null ? undefined : setTimeout(() => setOutcome(null), 2_000);
    return () => clearTimeout(timer);
  }, [outcome]);
  const copy = async () => {
    try {
      await navigator.clipboard.writeText(text);
      setOutcome("Copied");
    } catch {
      // Without TLS, the clipboard API is available only on localhost.
      if (code.current !== null) getSelection()?.selectAllChildren(code.current);
      setOutcome("Selected");
    }
  };
  return (
    <div class="command">
      <code ref={code}>{text}</code>
      <button type="button" class="quiet" onClick={() => void copy()}>
        <span aria-live="polite">{outcome ?? "Copy"}</span>
        <span class="unseen"> the command</span>
      </button>
    </div>
  );
}

export function Field(props: { label: string; hint?: ComponentChildren; children: ComponentChildren }) {
  const id = useId();
  const field = useRef<HTMLDivElement>(null);
  const hasHint = Boolean(props.hint);
  useLayoutEffect(() => {
    const control = field.current?.querySelector("input, select, textarea");
    if (hasHint) control?.setAttribute("aria-describedby", id);
    else control?.removeAttribute("aria-describedby");
  });
  return (
    <div class="field" ref={field}>
      <label>
        <span>{props.label}</span>
        {props.children}
      </label>
      {hasHint && <small id={id}>{props.hint}</small>}
    </div>
  );
}

export function Facts({ of }: { of: readonly (readonly [string, ComponentChildren])[] }) {
  return (
    <dl class="facts">
      {of.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

/** Shows a time, including the date unless it is today. */
export function Time({ atMs }: { atMs: number }) {
  if (!isDate(atMs)) return <>{dateTime(atMs)}</>;
  const utc = new Date(atMs).toISOString();
  return (
    <time dateTime={utc} title={utc}>
      {day(atMs) === day(Date.now()) ? clock(atMs) : `${day(atMs)} ${clock(atMs)}`}
    </time>
  );
}

/** A tab bar in which each tab has its own URL. */
export function Tabs<Name extends string | undefined>(props: {
  label: string;
  tabs: readonly (readonly [text: string, name: Name])[];
  shown: Name;
  hrefOf: (name: Name) => string;
}) {
  return (
    <nav class="tabs" aria-label={props.label}>
      {props.tabs.map(([text, name]) => (
        <a key={text} href={props.hrefOf(name)} aria-current={name === props.shown ? "page" : undefined}>
          {text}
        </a>
      ))}
    </nav>
  );
}

/** A one-sentence status banner. Screen readers announce it when its words change, but not when only numbers change. */
export function HealthSummary({
  tone,
  sentence,
  children,
}: {
  tone: Tone;
  sentence: string;
  children?: ComponentChildren;
}) {
  const words = sentence.replaceAll(/[\d,.]/g, "");
  const isFirst = useRef(true);
  const [news, setNews] = useState("");
  useEffect(() => {
    if (!isFirst.current) setNews(spelledOut(sentence));
    isFirst.current = false;
  }, [words]);
  return (
    <div class={`verdict ${tone}`}>
      <Sign tone={tone} />
      <p class="sentence">{marked(sentence)}</p>
      {children}
      <p class="unseen" role="status">
        {news}
      </p>
    </div>
  );
}

/** Renders a view's loading state or data, and the error if the latest request failed. */
export function Loaded<T>({ view, children }: { view: View<T>; children: (data: T) => ComponentChildren }) {
  const { data, error, status } = view;
  const isAnnounced = status === 0 && data !== undefined; // The page banner already reports the unreachable server.
  return (
    <>
      {error !== null && !isAnnounced && (
        <Notice tone={data === undefined ? "bad" : "warn"}>
          {error}
          {data !== undefined && <span class="muted"> The data below is from the last successful request.</span>}
        </Notice>
      )}
      {data === undefined && error === null && <p class="loading">Loading…</p>}
      {data !== undefined && children(data)}
    </>
  );
}
