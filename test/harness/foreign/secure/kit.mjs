/** What the checks by clients of npm share. A check is one line. */
import { readFileSync } from "node:fs";

const { SECURE_FOLDER, SECURE_PASSWORD, SECURE_SSL, SECURE_SASL, SECURE_SHORT, SECURE_SHORT_UNTIL } = process.env;
export const [ssl, sasl, short] = [SECURE_SSL, SECURE_SASL, SECURE_SHORT].map((servers) => servers.split(","));
export const password = SECURE_PASSWORD;
export const read = (name) => readFileSync(`${SECURE_FOLDER}/${name}`, "utf8");
/** Whoever is refused learns so at once, not when the client's patience ends. */
const AT_ONCE_MS = 5_000;
const PATIENCE_MS = 15_000;

/** What a client shows, and whom it trusts; a name of null shows nothing. */
export function tls(name = null, authority = "ca") {
  const own = name === null ? {} : { cert: read(`${name}.crt`), key: read(`${name}.key`) };
  return { ca: read(`${authority}.pem`), ...own };
}

export async function check(what, body) {
  const began = Date.now();
  try {
    await within(PATIENCE_MS, body());
    console.log(`ok: ${what} (${Date.now() - began} ms)`);
  } catch (error) {
    console.error(error);
    console.log(`FAILED: ${what}: ${allOf(error).slice(0, 300)}`);
  }
}

/** @param words what the client has to say, in its error or in one below it */
export function refused(what, words, body) {
  return check(what, async () => {
    const began = Date.now();
    const said = await body().then(() => null, allOf);
    if (said === null) throw new Error("it was let in");
    if (!words.test(said)) throw new Error(`wanted ${words}, got ${said}`);
    if (Date.now() - began > AT_ONCE_MS) throw new Error(`only after ${Date.now() - began} ms`);
  });
}

/** Until the certificate of the third listener has expired. */
export function untilExpired() {
  return new Promise((done) => setTimeout(done, Math.max(0, SECURE_SHORT_UNTIL * 1000 + 1000 - Date.now())));
}

function within(limitMs, work) {
  let timer;
  const end = new Promise((_, reject) => (timer = setTimeout(() => reject(new Error(`not within ${limitMs} ms`)), limitMs))); // prettier-ignore
  return Promise.race([work, end]).finally(() => clearTimeout(timer));
}

/** Some clients wrap the reason several times. */
function allOf(error) {
  if (!(error instanceof Error)) return String(error);
  const below = [error.cause, ...(error.errors ?? [])].filter((one) => one !== undefined && one !== error);
  return [`${error.name}: ${error.message}`, ...below.map(allOf)].join("; ").replace(/\s+/g, " ");
}
