/**
 * Reads and validates a saved plan. Errors give the location in the file. An invalid plan is rejected up front, because
 * a failure during the run would look like a bug in Kontiki.
 */
import { ENSEMBLE_SIZE } from "../cluster/ensemble-member.js";
import { FAULT_INJECTORS, ZOOKEEPER_KINDS } from "../faults/injector-registry.js";
import { type Plan, PLAN, FAULT, type FaultPlan } from "./plan-schema.js";
import { isObject, list, object, PlanFault, text, type Field, oneOf, reject } from "./field-validators.js";

export { PlanFault };

/** These fields are read first, since the validity of the others depends on them. */
const HEAD = object({
  version: PLAN.version,
  nodes: PLAN.nodes,
  coordination: PLAN.coordination,
  topics: list(object({ name: text })),
});

/** A fault of a known kind, on nodes that can have it. */
const knownFault: Field<FaultPlan> = (value, at, around) => {
  const { kind } = object({ kind: oneOf(...FAULT_INJECTORS.keys()) })(value, at, around);
  if (around.coordination === "raft" && ZOOKEEPER_KINDS.includes(kind))
    reject(
      kind,
      `${at}.kind`,
      'is for clusters that ZooKeeper coordinates: add "coordination": "zookeeper" to the plan',
    );
  const isOfEnsemble = FAULT_INJECTORS.get(kind)?.of === "ensemble";
  return FAULT(value, at, isOfEnsemble ? { ...around, nodes: ENSEMBLE_SIZE } : around);
};

/** @param json a plan, or the output of `kontiki simulate --json` for one run. @throws PlanFault */
export function readPlan(json: string): Plan {
  const given = parse(json);
  const isOutput = isObject(given) && !("version" in given) && isObject(given["plan"]);
  const plan = isOutput ? given["plan"] : given;
  const at = isOutput ? "plan" : "";
  if (isObject(plan) && !("version" in plan) && "seed" in plan && ("traceHash" in plan || "result" in plan))
    throw new PlanFault(`this is the result of a run, not its plan: replay it with --seed ${String(plan["seed"])}`);
  const { nodes, coordination = "raft", topics } = HEAD(plan, at, { nodes: 0, coordination: "raft", topics: [] });
  return object({ ...PLAN, faults: list(knownFault) })(plan, at, {
    nodes,
    coordination,
    topics: topics.map(({ name }) => name),
  });
}

function parse(json: string): unknown {
  try {
    return JSON.parse(json);
  } catch {
    if (json.trim() === "") throw new PlanFault("it is empty");
    if (/^\{.*\}\r?\n\{/.test(json))
      throw new PlanFault(
        "it holds the results of many runs, one per line: keep one line that has a plan, or replay a seed with --seed",
      );
    const { line, column, isCut } = errorPosition(json);
    throw new PlanFault(
      isCut ? `truncated at line ${line}, column ${column}` : `invalid JSON at line ${line}, column ${column}`,
    );
  }
}

const SPACE = /[ \t\n\r]*/y;
const TOKEN =
  /[{}[\],:]|"[^"\\\u0000-\u001f]*(?:\\(?:["\\/bfnrt]|u[0-9a-fA-F]{4})[^"\\\u0000-\u001f]*)*"|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null/y;

export interface TextPosition {
  /** Line and column start at 1. */
  readonly line: number;
  readonly column: number;
  /** The text is truncated. */
  readonly isCut: boolean;
}

/**
 * Finds the position of a JSON syntax error: the message of JSON.parse differs between versions of Node, and often
 * lacks it.
 * @param text for which JSON.parse has thrown
 */
export function errorPosition(text: string): TextPosition {
  const open: ("{" | "[")[] = [];
  let wanted: "value" | "value or ]" | "key" | "key or }" | ":" | ", or end" | "nothing" = "value";
  let at = 0;
  for (;;) {
    SPACE.lastIndex = at;
    at += SPACE.exec(text)?.[0].length ?? 0;
    TOKEN.lastIndex = at;
    const token = TOKEN.exec(text)?.[0];
    if (token === undefined) break;
    const isKey = token.startsWith('"');
    const inside = open.at(-1);
    const ends =
      (wanted === ", or end" || wanted === "value or ]" || wanted === "key or }") &&
      token === (inside === "{" ? "}" : "]");
    if (ends) open.pop();
    else if (wanted.startsWith("key")) {
      if (!isKey) break;
      wanted = ":";
    } else if (wanted === ":") {
      if (token !== ":") break;
      wanted = "value";
    } else if (wanted === ", or end") {
      if (token !== ",") break;
      wanted = inside === "{" ? "key" : "value";
    } else if (wanted === "nothing" || /^[}\],:]$/.test(token)) break;
    else if (token === "{" || token === "[") {
      open.push(token);
      wanted = token === "{" ? "key or }" : "value or ]";
    } else wanted = open.length === 0 ? "nothing" : ", or end";
    if (ends) wanted = open.length === 0 ? "nothing" : ", or end";
    at += token.length;
  }
  const before = text.slice(0, at).split("\n");
  const isCut = at === text.length || /^(?:"[^"]*|[\w.+-]+)$/.test(text.slice(at));
  return { line: before.length, column: (before.at(-1)?.length ?? 0) + 1, isCut };
}
