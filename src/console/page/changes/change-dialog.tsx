/** The dialog for changes to the cluster. It has three steps: a form, an exact preview, and the result. */
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Applied, Changes, Preview } from "../../../protocol/reports/console-change-forms.js";
import { post, read } from "../kit/api.js";
import { Confirm } from "../kit/confirm.js";
import { count } from "../kit/format.js";
import { Command, Field, Notice } from "../kit/components.js";
import { useSession } from "../kit/session.js";
import { Table } from "../kit/table.js";
import { marked } from "../kit/escaped-text.js";
import { save } from "../records/download.js";

/** The maximum length of a displayed command. A longer command is offered as a download. */
const COMMAND_MAX = 1_000;

export const AS_TYPED = { autocomplete: "off", autocapitalize: "off", spellcheck: false } as const;

interface OpenerProps {
  label: ComponentChildren;
  isQuiet?: boolean;
  children: (close: () => void) => ComponentChildren;
}

/** A button that opens a dialog. Renders nothing if the console is read-only. */
export function Opener({ label, isQuiet = false, children }: OpenerProps) {
  const [isOpen, setOpen] = useState(false);
  if (!useSession().allowsChanges) return null;
  return (
    <>
      <button type="button" class={isQuiet ? "quiet" : ""} aria-haspopup="dialog" onClick={() => setOpen(true)}>
        {label}
      </button>
      {isOpen && children(() => setOpen(false))}
    </>
  );
}

/** Holds the state of a form's text fields. Returns their values and a function that builds each input's props. */
export function useForm<Form extends { readonly [name in keyof Form]: string }>(initial: Form | (() => Form)) {
  const [form, setForm] = useState(initial);
  const set = (name: keyof Form, value: string) => setForm((before) => ({ ...before, [name]: value }));
  const control = (name: keyof Form) => ({
    value: form[name],
    ...AS_TYPED,
    onInput: (event: { currentTarget: { value: string } }) => set(name, event.currentTarget.value),
  });
  return [form, control] as const;
}

/** @typeParam Forms maps each change's route name to its form type */
interface ChangeProps<Forms, Name extends keyof Forms> {
  name: Name;
  form: Forms[Name];
  title: string;
  action: string;
  danger?: boolean;
  /** Called after the change is applied. If set, the dialog closes instead of showing the result. */
  onApplied?: () => void;
  /** Called after the change is applied. Unlike `onApplied`, it does not skip the result step. */
  onDone?: (() => void) | undefined;
  onClose: () => void;
  /** The fields of the form. Without any, the dialog begins with the preview. */
  children?: ComponentChildren;
}

export function Change<Name extends keyof Changes>(props: ChangeProps<Changes, Name>) {
  return <ChangeOf<Changes, Name> {...props} />;
}

/** The generic version of `Change`, for routes that the `Changes` type does not list. */
export function ChangeOf<Forms, Name extends keyof Forms & string>(props: ChangeProps<Forms, Name>) {
  const { name, form, title, action, danger = false, onApplied, onClose, children } = props;
  const [previewed, setPreviewed] = useState<{ readonly form: Forms[Name]; readonly preview: Preview } | null>(null);
  const [applied, setApplied] = useState<Applied | null>(null);
  const [typedName, setTypedName] = useState("");
  const hasForm = children !== undefined;
  const confirm = previewed?.preview.confirm;
  const back = () => {
    setPreviewed(null);
    setTypedName("");
  };
  const next = async () => {
    if (applied !== null) return true;
    if (previewed === null) {
      setPreviewed({ form, preview: await read<Preview>(`preview-${name}`, form) });
      return false;
    }
    const done = await post<Applied>(name, { ...previewed.form, plan: previewed.preview.plan });
    if (onApplied === undefined) setApplied(done);
    onApplied?.();
    props.onDone?.();
    return onApplied !== undefined;
  };
  const step = applied !== null ? "applied" : previewed !== null ? "preview" : "form";
  return (
    <Confirm
      title={title}
      action={{ form: "Preview", preview: action, applied: "Close" }[step]}
      danger={(danger || confirm !== undefined) && step === "preview"}
      disabled={previewed?.preview.plan === null || (confirm !== undefined && typedName.trim() !== confirm.trim())}
      confirmsItself={!hasForm && step === "form"}
      step={step}
      isDone={step === "applied"}
      onConfirm={next}
      onClose={onClose}
    >
      <Step key={step} isForm={step === "form"}>
        {applied !== null ? (
          <Outcome applied={applied} />
        ) : previewed !== null ? (
          <>
            <Plan preview={previewed.preview} back={hasForm ? "Edit" : "Refresh"} onBack={back} />
            {confirm !== undefined && (
              <Field label={`This cannot be undone. Type ${confirm} to confirm`}>
                <input {...AS_TYPED} value={typedName} onInput={(event) => setTypedName(event.currentTarget.value)} />
              </Field>
            )}
          </>
        ) : (
          children
        )}
      </Step>
    </Confirm>
  );
}

/** Takes the focus, so that a screen reader starts here and a second Enter cannot confirm an unread step. */
function Step({ isForm, children }: { isForm: boolean; children: ComponentChildren }) {
  const step = useRef<HTMLDivElement>(null);
  const field = () =>
    isForm ? step.current?.querySelector<HTMLElement>(":is(input, select, textarea):enabled") : null;
  const focus = () => (field() ?? step.current)?.focus();
  // Deferred, because the dialog opens after its children's effects have run.
  useLayoutEffect(() => queueMicrotask(focus), []);
  return (
    <div class="stack change-step" ref={step} tabIndex={-1}>
      {children}
    </div>
  );
}

function Plan({ preview, back, onBack }: { preview: Preview; back: string; onBack: () => void }) {
  const { summary, columns, rows, moreRows, notes, command } = preview;
  return (
    <>
      <p>
        <strong>{marked(summary)}</strong>{" "}
        <button type="button" class="quiet" onClick={onBack}>
          {back}
        </button>
      </p>
      {rows.length > 0 && (
        <div class="change-rows" role="group" aria-label="What changes" tabIndex={0}>
          <Table
            label="Changes"
            rows={rows}
            rowKey={(row) => row.join()}
            columns={columns.map((title, i) => ({ title, cell: (row: readonly string[]) => marked(row[i]) }))}
          />
          {moreRows > 0 && <p class="muted">and {count(moreRows)} more</p>}
        </div>
      )}
      {notes.length > 0 && <Notice tone="warn">{notes.join("\n")}</Notice>}
      <small class="muted">Equivalent command:</small>
      {command.length <= COMMAND_MAX ? (
        <Command text={command} />
      ) : (
        <p>
          The command is too long to show.{" "}
          <button type="button" onClick={() => save("command.sh", [`${command}\n`])}>
            Save command.sh
          </button>
        </p>
      )}
    </>
  );
}

function Outcome({ applied: { summary, undo } }: { applied: Applied }) {
  return (
    <>
      <Notice tone="good">{summary}</Notice>
      {undo !== undefined && (
        <>
          <p>
            To be able to undo it,{" "}
            <button type="button" onClick={() => save(undo.file, [undo.content])}>
              Save {undo.file}
            </button>{" "}
            for this command:
          </p>
          <Command text={undo.command} />
        </>
      )}
    </>
  );
}
