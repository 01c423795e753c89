/** Records a sequence on Apache Kafka, plays it again elsewhere, and shrinks one that differs. A transcript is a list of `{ step, answer }`. */
import { KNOWN } from "./differences.mjs";
import { TooSlow } from "./play-records.mjs";
import { withPlayer } from "./player.mjs";

/** @param sequence  yields steps, and gets their answers */
export function record(address, sequence) {
  return withPlayer(address, { isReference: true }, async (play) => {
    const transcript = [];
    for (let next = sequence.next(); !next.done; next = sequence.next(transcript.at(-1).answer)) {
      const step = next.value;
      const answer = await play(step).catch((error) => {
        error.message += `, after\n${transcriptText([...transcript, { step, answer: {} }])}`;
        throw error;
      });
      transcript.push({ step, answer });
    }
    return transcript;
  });
}

export function* fixed(steps) {
  for (const step of steps) yield step;
}

/** @returns `{ compared, known, difference }`: how many steps were compared, the known differences met, and the first other one, if any */
export function replay(address, transcript) {
  return withPlayer(address, { isReference: false }, async (play) => {
    const known = [];
    for (const [index, { step, answer: kafka }] of transcript.entries()) {
      const ours = await play(step, kafka).catch((error) => {
        if (error instanceof TooSlow) throw error;
        return { fault: error.message };
      });
      const fields = [...new Set([...Object.keys(kafka), ...Object.keys(ours)])].filter(
        (one) => kafka[one] !== ours[one],
      );
      const context = { step, answers: { kafka, ours }, before: transcript.slice(0, index) };
      const reasons = fields.map((key) => {
        const [field, at] = key.split(".").reverse();
        return KNOWN.find(({ matches }) => matches({ ...context, field, at, kafka: kafka[key], ours: ours[key] }));
      });
      const divergence = reasons.find((reason) => reason?.diverges);
      if (divergence !== undefined) return { compared: index + 1, known: [...known, divergence] };
      const unknown = fields.filter((_, i) => reasons[i] === undefined);
      if (unknown.length > 0)
        return { compared: index + 1, known, difference: { index, ours, label: labelOf(step, unknown, kafka, ours) } };
      known.push(...new Set(reasons));
    }
    return { compared: transcript.length, known };
  });
}

/** The same for differences that are probably one. */
function labelOf(step, fields, kafka, ours) {
  const field = "fault" in ours ? "fault" : (fields.find((one) => /error|acknowledged/.test(one)) ?? fields[0]);
  const values = /error|acknowledged/.test(field) ? `: ${kafka[field]}, ours ${ours[field]}` : "";
  return `${step.call ?? step.api ?? step.op} ${field.split(".").at(-1)}${values}`;
}

/** Leaves out steps, as long as a difference with the same label remains. */
export async function shrink({ kafka, ours }, found, limitMs) {
  const end = Date.now() + limitMs;
  const stepsOf = ({ transcript, difference }) => transcript.slice(0, difference.index + 1).map(({ step }) => step);
  const attempt = async (steps) => {
    const transcript = await record(kafka, fixed(steps));
    const { difference } = await replay(ours, transcript);
    return difference?.label === found.difference.label ? { transcript, difference } : null;
  };
  let best = found;
  for (const size of [8, 3, 1])
    for (let at = best.difference.index - size; at > 0 && Date.now() < end; at -= size) {
      const steps = stepsOf(best);
      const isNeeded = ({ op, epoch }) =>
        ["create", "settle"].includes(op) || epoch === "join" || (size > 1 && epoch === "open");
      const fewer = steps.filter(
        (step, i) => i < at || i >= at + size || i === steps.length - 1 || (isNeeded(step) && !isSpare(steps, i)),
      );
      if (fewer.length < steps.length) best = (await attempt(fewer).catch(() => null)) ?? best;
    }
  return best;
}

/** Without a settled group, answers depend on timing. So only a second `settle` in a row may go, and a member that is not the first. */
function isSpare(steps, index) {
  const { op } = steps[index];
  if (op === "settle") return steps[index - 1].op === "settle";
  return op === "heartbeat" && steps.findIndex(({ epoch }) => epoch === "join") < index;
}

export function transcriptText(transcript, difference) {
  const text = (value) =>
    JSON.stringify(value)
      .replace(/"([\w.]+)":/g, " $1=")
      .replaceAll('"', "")
      .replace(/([{,]) /g, (_, sign) => (sign === "{" ? "{" : " "));
  const lines = transcript
    .slice(0, difference === undefined ? undefined : difference.index + 1)
    .map(({ step: { op, ...rest }, answer }) => {
      return `  ${op} ${text(rest).slice(1, -1)}${Object.keys(answer).length === 0 ? "" : `\n      Kafka: ${text(answer).slice(1, -1)}`}`;
    });
  return [...lines, ...(difference === undefined ? [] : [`      OURS:  ${text(difference.ours).slice(1, -1)}`])].join(
    "\n",
  );
}
