/** Compares two recordings of a fixture by content, ignoring the JSON layout and the order of keys and lines. */

const TOKEN = /"(?:[^"\\]|\\.)*"|-?\d+(?:\.\d+)?(?:[eE][-+]?\d+)?/g;
const IDENTITY = ["listener", "group", "scope", "name", "api", "type", "version", "headerVersion", "case", "set"];

/** Returns one `{ kind, path, detail }` for each added, removed or changed fact. An absent file is undefined. */
export function differences(file, before, after) {
  if (before === undefined) return [{ kind: "added", path: "", detail: "new file" }];
  if (after === undefined) return [{ kind: "removed", path: "", detail: "whole file" }];
  if (before.equals(after)) return [];
  if (!/\.(nd)?json$/.test(file)) return [{ kind: "changed", path: "", detail: "bytes differ" }];
  const read = (bytes) =>
    file.endsWith(".ndjson") ? bytes.toString().split("\n").filter(Boolean).map(parse) : parse(bytes.toString());
  return [...compare(read(before), read(after), "", file.endsWith(".ndjson"))];
}

/** Integers that JSON.parse would round become strings. */
function parse(text) {
  return JSON.parse(text.replace(TOKEN, (token) => (/^-?\d{16,}$/.test(token) ? `"${token}"` : token)));
}

function* compare(before, after, path, isUnordered = false) {
  if (before === undefined) return yield { kind: "added", path, detail: "" };
  if (after === undefined) return yield { kind: "removed", path, detail: "" };
  if (!isObject(before) || !isObject(after) || Array.isArray(before) !== Array.isArray(after)) {
    if (before !== after) yield { kind: "changed", path, detail: `${brief(before)} -> ${brief(after)}` };
    return;
  }
  const [old, fresh] = [members(before), members(after)];
  for (const key of new Set([...old.keys(), ...fresh.keys()]))
    yield* compare(old.get(key), fresh.get(key), `${path}/${key}`);
  const order = (of, other) => [...of.keys()].filter((key) => other.has(key)).join("\n");
  if (Array.isArray(before) && !isUnordered && order(old, fresh) !== order(fresh, old))
    yield { kind: "changed", path, detail: "order of elements" };
}

/** Array elements are matched by their identifying fields, so that an insertion is reported once. */
function members(value) {
  if (!Array.isArray(value)) return new Map(Object.entries(value));
  const counts = new Map();
  return new Map(
    value.map((element) => {
      const name = IDENTITY.flatMap((key) => element?.[key] ?? [])
        .map((part) => (isObject(part) ? JSON.stringify(part) : part))
        .join(" ");
      const index = counts.get(name) ?? 0;
      counts.set(name, index + 1);
      return [index === 0 && name !== "" ? name : `${name}[${index}]`, element];
    }),
  );
}

function isObject(value) {
  return typeof value === "object" && value !== null;
}

function brief(value) {
  const text = JSON.stringify(value);
  return text.length > 60 ? `${text.slice(0, 57)}...` : text;
}
