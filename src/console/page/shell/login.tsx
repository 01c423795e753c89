import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { messageOf, post } from "../kit/api.js";
import { Field, Notice, Page } from "../kit/components.js";
import { useSession } from "../kit/session.js";

/** The login page. It keeps the URL, so a deep link opens its view after login. */
export function Login() {
  const { loginRefusal: loginRejection } = useSession();
  return (
    <div class="login card">
      <Page title="Log in" lead="Log in as a user of this cluster. Your ACLs determine what you can see.">
        {loginRejection === null ? <LoginForm /> : <Notice tone="warn">{loginRejection}</Notice>}
      </Page>
    </div>
  );
}

function LoginForm() {
  const { logins } = useSession();
  const [kind, setKind] = useState(logins[0] ?? "password");
  const [error, setError] = useState<string | null>(null);
  const [isBusy, setBusy] = useState(false);
  const form = useRef<HTMLFormElement>(null);
  const other = logins.find((one) => one !== kind);
  useLayoutEffect(() => form.current?.querySelector("input")?.focus(), [kind]);

  const submit = (event: Event) => {
    event.preventDefault();
    if (isBusy || form.current === null) return;
    setBusy(true);
    setError(null);
    post("login", Object.fromEntries(new FormData(form.current)))
      .catch((failure: unknown) => setError(messageOf(failure)))
      .finally(() => setBusy(false));
  };
  return (
    <form class="stack" method="post" ref={form} onSubmit={submit}>
      {kind === "password" ? (
        <>
          <Field key="user" label="User">
            <input name="user" autocomplete="username" autocapitalize="off" spellcheck={false} required />
          </Field>
          <Field key="password" label="Password">
            <input name="password" type="password" autocomplete="current-password" required />
          </Field>
        </>
      ) : (
        <Field key="token" label="Token" hint="An access token of your identity provider.">
          <input name="token" type="password" autocomplete="off" required />
        </Field>
      )}
      {error !== null && <Notice tone="bad">{error}</Notice>}
      <button class="primary" aria-disabled={isBusy}>
        Log in
      </button>
      {other !== undefined && (
        <button type="button" class="quiet" onClick={() => setKind(other)}>
          Use a {other} instead
        </button>
      )}
    </form>
  );
}
