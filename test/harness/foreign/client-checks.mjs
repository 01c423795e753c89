/** What the checks of clients for JavaScript share. */
const PATIENCE_MS = 30_000;

/** @returns a function that runs a check of this client, and prints its line */
export const checksOf = (client) => async (what, body) => {
  const began = Date.now();
  let timer;
  const late = new Promise((_, fail) => {
    timer = setTimeout(() => fail(new Error(`not within ${PATIENCE_MS} ms`)), PATIENCE_MS);
  });
  try {
    await Promise.race([body(), late]);
    console.log(`ok: ${client}: ${what} (${Date.now() - began} ms)`);
  } catch (error) {
    console.error(error);
    console.log(`FAILED: ${client}: ${what}: ${String(error).replace(/\s+/g, " ").slice(0, 300)}`);
  }
  clearTimeout(timer);
};

export function equal(got, want) {
  const [one, other] = [got, want].map((value) => JSON.stringify(value));
  if (one !== other) throw new Error(`wanted ${other.slice(0, 200)}, got ${one.slice(0, 200)}`);
}

/** Values that sort as text as they do as numbers. */
export const numbers = (from, to) => Array.from({ length: to - from }, (_, i) => String(from + i).padStart(3, "0"));
