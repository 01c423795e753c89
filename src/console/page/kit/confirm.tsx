import type { ComponentChildren } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { messageOf } from "./api.js";
import { Notice } from "./parts.js";
import { marked } from "./text.js";

interface ConfirmProps {
  title: string;
  /** On the button that goes ahead. */
  action: string;
  danger?: boolean;
  disabled?: boolean;
  /** An error belongs to the step in which it came. */
  step?: string;
  /** The change is made: there is nothing to cancel. */
  isDone?: boolean;
  /** This step has nothing to ask: it goes ahead at once. */
  confirmsItself?: boolean;
  /** Its error is shown in the dialog. @returns false to stay open, for a next step */
  onConfirm: () => Promise<unknown>;
  onClose: () => void;
  children?: ComponentChildren;
}

/** Asks before a change. The browser's own modal dialog keeps the focus inside, and gives it back. */
export function Confirm(props: ConfirmProps) {
  const { title, action, danger = false, disabled = false, step, isDone = false, onConfirm, onClose, children } = props;
  const dialog = useRef<HTMLDialogElement>(null);
  const id = useId();
  const [isBusy, setBusy] = useState(false);
  const [error, setError] = useState<string | null>(null);
  useLayoutEffect(() => dialog.current?.showModal(), []);
  useLayoutEffect(() => setError(null), [step]);

  const submit = async () => {
    if (isBusy || disabled) return;
    setBusy(true);
    setError(null);
    try {
      if ((await onConfirm()) !== false) dialog.current?.close();
    } catch (failure) {
      setError(messageOf(failure));
    } finally {
      setBusy(false);
    }
  };
  useLayoutEffect(() => void (props.confirmsItself === true && submit()), [step]);
  return (
    <dialog ref={dialog} aria-labelledby={id} onClose={onClose} onCancel={(event) => isBusy && event.preventDefault()}>
      <form
        class="stack"
        onSubmit={(event) => {
          event.preventDefault();
          void submit();
        }}
      >
        <h2 id={id}>{marked(title)}</h2>
        {children}
        {error !== null && <Notice tone="bad">{error}</Notice>}
        <div class="row end">
          {!isDone && (
            <button type="button" disabled={isBusy} onClick={() => dialog.current?.close()}>
              Cancel
            </button>
          )}
          <button
            class={danger ? "danger" : "primary"}
            disabled={disabled}
            aria-disabled={isBusy}
            onClick={(event) => event.detail > 1 && event.preventDefault()} // a double click would confirm the next step unread
          >
            {isBusy ? `${action}…` : action}
          </button>
        </div>
      </form>
    </dialog>
  );
}
