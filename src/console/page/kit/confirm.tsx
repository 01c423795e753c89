import type { ComponentChildren } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { messageOf } from "./api.js";
import { Notice } from "./components.js";
import { marked } from "./escaped-text.js";

interface ConfirmProps {
  title: string;
  /** The label of the confirm button. */
  action: string;
  danger?: boolean;
  disabled?: boolean;
  /** Identifies the current step. The displayed error is cleared when it changes. */
  step?: string;
  /** Whether the change has been applied, which hides the Cancel button. */
  isDone?: boolean;
  /** Whether this step needs no input and is submitted immediately. */
  confirmsItself?: boolean;
  /**
   * Performs the action. The dialog displays any error.
   * @returns false to keep the dialog open for another step
   */
  onConfirm: () => Promise<unknown>;
  onClose: () => void;
  children?: ComponentChildren;
}

/** A confirmation dialog. The native modal `<dialog>` traps the focus and restores it on close. */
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
            // A double click would confirm the next step before the user has read it.
            onClick={(event) => event.detail > 1 && event.preventDefault()}
          >
            {isBusy ? `${action}…` : action}
          </button>
        </div>
      </form>
    </dialog>
  );
}
