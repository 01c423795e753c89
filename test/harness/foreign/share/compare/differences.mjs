/**
 * Where our answers differ from Apache Kafka 4.3's on purpose. Each is counted and printed with its reason; any other difference fails the run.
 *
 * `matches` gets `{ step, field, at, kafka, ours, answers, before }`: the field that differs and its partition, its two values, both whole answers, and the earlier steps
 * with Kafka's answers. After a difference that `diverges`, the two sides are in different states, and the rest of the sequence is not played.
 */
import { offsetsOf, parseRanges } from "./ranges.mjs";

const offsetsIn = (text) => offsetsOf(parseRanges(text));
const isSameDelivery = ({ answers, at }) => answers.kafka[`${at}.acquired`] === answers.ours[`${at}.acquired`];

const MEMBERS = [
  {
    reason: "a member that waits for partitions is asked to come back sooner",
    matches: ({ field, kafka, ours }) => field === "intervalMs" && ours > 0 && ours < kafka,
  },
  {
    reason: "a member with its previous epoch has missed a response, and gets its assignment again",
    matches: ({ step, field, ours }) => field === "hasAssignment" && step.epoch === "previous" && ours,
  },
  {
    reason: "the lag of a start offset beyond the log's end is 0; Kafka's is negative",
    matches: ({ field, kafka, ours }) => field === "lag" && kafka < 0 && ours === 0,
  },
  {
    reason:
      "a start offset is stored with the first delivery, and is 0 in a partition that joins others of its topic (as in 4.4); Kafka has none yet",
    matches: ({ step, field, at, answers }) =>
      step.op === "offsets" &&
      ["start", "lag"].includes(field) &&
      answers.kafka[`${at}.start`] === -1 &&
      answers.ours[`${at}.start`] >= 0,
  },
  {
    reason:
      "the start offset is stored with the acknowledgement that moves it; Kafka stores it with the next write. The lag is the same",
    matches: ({ step, field, at, kafka, ours, answers }) =>
      step.op === "offsets" &&
      field === "start" &&
      ours > kafka &&
      answers.kafka[`${at}.lag`] === answers.ours[`${at}.lag`],
  },
  {
    reason: "an empty group id has no offsets; Kafka fails with UNKNOWN_SERVER_ERROR",
    matches: ({ step, answers }) =>
      step.op === "offsets" &&
      step.groupId === "" &&
      answers.kafka.error === "UNKNOWN_SERVER_ERROR" &&
      answers.ours.error === "NONE",
  },
  {
    reason: "a member of a consumer group that does not exist gets UNKNOWN_MEMBER_ID, and joins again",
    matches: ({ step, kafka, ours }) =>
      step.api === "ConsumerGroupHeartbeat" && kafka === "GROUP_ID_NOT_FOUND" && ours === "UNKNOWN_MEMBER_ID",
  },
  {
    reason: "a consumer group that only had offsets is gone with its last one; Kafka keeps it for some minutes",
    diverges: true,
    matches: ({ step, before }) =>
      step.op !== "state" &&
      ["OffsetCommit", "OffsetDelete"].every((api) =>
        before.some((one) => one.step.api === api && one.answer.error === "NONE"),
      ),
  },
];

const RECORDS = [
  {
    reason:
      "acknowledging finished records together with ones never delivered is INVALID_RECORD_STATE; Kafka has a NullPointerException if nothing is in flight",
    diverges: true,
    matches: ({ step, answers: { kafka, ours } }) =>
      kafka.error === "UNKNOWN_SERVER_ERROR" &&
      Object.keys(step.acks ?? {}).some((at) => ours[`${at}.acknowledged`] === "INVALID_RECORD_STATE"),
  },
  {
    reason: "a response has only the batches with acquired records; Kafka sends those between them too",
    matches({ field, at, kafka, ours, answers }) {
      if (field !== "batches" || !isSameDelivery({ answers, at })) return false;
      const acquired = offsetsIn(answers.kafka[`${at}.acquired`]);
      return (
        ours ===
        kafka
          .split(" ")
          .filter((batch) => offsetsIn(batch).some((offset) => acquired.includes(offset)))
          .join(" ")
      );
    },
  },
  {
    reason: "the same acquired records are listed in other ranges",
    matches: (one) =>
      one.field === "ranges" && isSameDelivery(one) && String(offsetsIn(one.kafka)) === String(offsetsIn(one.ours)),
  },
  {
    reason:
      "an unknown topic id fails its partition with UNKNOWN_TOPIC_ID; Kafka fails the request with UNKNOWN_SERVER_ERROR",
    diverges: true,
    matches: ({ answers }) =>
      answers.kafka.error === "UNKNOWN_SERVER_ERROR" && answers.ours["z0.error"] === "UNKNOWN_TOPIC_ID",
  },
  {
    reason:
      "records below the start of the log are never delivered; Kafka delivers those of a batch that it has located before",
    diverges: true,
    matches: ({ field, at, kafka, before }) =>
      field === "acquired" &&
      before.some(({ step }) => step.op === "trim" && step.at === at && step.offset > offsetsIn(kafka)[0]),
  },
  {
    reason: "by_duration without a record that new begins at the log's end; Kafka fails with OFFSET_NOT_AVAILABLE",
    diverges: true,
    matches: ({ field, kafka, ours, before }) =>
      field === "error" &&
      kafka === "OFFSET_NOT_AVAILABLE" &&
      ours === undefined &&
      /^by_duration/.test(before[0].step.settings["share.auto.offset.reset"]),
  },
  {
    reason:
      "a session that ends releases all that its member holds; Kafka leaves records locked whose partition has left the session",
    diverges: true,
    matches: ({ field, at, before }) => ["acquired", "lag"].includes(field) && hasClosedWithout(before, at),
  },
];

/** Whether a member has got records of this partition, and has ended a session that no longer had the partition. */
function hasClosedWithout(before, at) {
  const holders = new Map(); // whether the partition is in their session
  for (const { step, answer } of before) {
    const { who, epoch } = step;
    if ((step.op === "disconnect" || epoch === "close") && holders.get(who) === false) return true;
    if (answer.error !== "NONE") continue;
    if (holders.has(who) && step.op === "fetch" && (epoch === "open" || step.add?.includes(at)))
      holders.set(who, step.add?.includes(at) ?? false);
    if (holders.has(who) && step.forget?.includes(at)) holders.set(who, false);
    if (`${at}.acquired` in answer) holders.set(who, true);
    if (epoch === "close") holders.delete(who);
  }
  return false;
}

/** The earlier calls of the persister for this step's partition that Kafka has accepted. */
const acceptedBefore = ({ step, before }, call) =>
  before
    .filter((one) => one.step.call === call && one.step.at === step.at && one.answer.error === "NONE")
    .map((one) => one.step);
const statesOf = (text) =>
  new Map(parseRanges(text).flatMap((range) => offsetsOf([range]).map((offset) => [offset, range.note])));

/** The accepted calls since the state was last initialized, that one included. */
function sinceInitialized({ step, before }) {
  const calls = before.filter((one) => one.step.at === step.at && one.answer.error === "NONE").map((one) => one.step);
  return calls.slice(
    Math.max(
      0,
      calls.findLastIndex(({ call }) => call === "initialize"),
    ),
  );
}

const STATE = [
  {
    reason: "the stored start offset never goes back; Kafka takes that of the last write",
    diverges: true,
    matches: (one) =>
      one.step.op === "state" &&
      one.field === "start" &&
      one.ours > one.kafka &&
      one.ours === Math.max(...sinceInitialized(one).map(({ start = -1 }) => start)),
  },
  {
    reason: "a late write does not replace the count of finished records; Kafka takes that of the last write",
    matches: (one) =>
      one.field === "complete" &&
      sinceInitialized(one).some(
        ({ call, complete = 0 }) => ["write", "initialize"].includes(call) && complete === one.ours,
      ),
  },
  {
    reason: "initializing keeps the stored leader epoch; Kafka's summary shows 0",
    matches: (one) =>
      one.step.call === "summary" &&
      one.field === "leaderEpoch" &&
      one.kafka === 0 &&
      acceptedBefore(one, "initialize").length > 1 &&
      acceptedBefore(one, "read").some(({ leaderEpoch }) => leaderEpoch === one.ours),
  },
  {
    reason: "the persister refuses negative epochs, as in 4.4; in 4.3 an epoch of -1 is not checked",
    diverges: true,
    matches: ({ step, ours }) =>
      step.op === "state" && ours === "INVALID_REQUEST" && Math.min(step.stateEpoch ?? 0, step.leaderEpoch ?? 0) < 0,
  },
  {
    reason:
      "a finished record stays finished; in Kafka a late write with a higher delivery count makes it available again",
    matches({ step, field, kafka, ours }) {
      if (step.call !== "read" || field !== "batches") return false;
      const [theirs, own] = [statesOf(kafka), statesOf(ours)];
      const isKept = ([offset, state]) =>
        own.get(offset) === state || (state.startsWith("s0") && /^s[24]/.test(own.get(offset)));
      return theirs.size === own.size && [...theirs].every(isKept);
    },
  },
  {
    reason: "a write raises the stored leader epoch, and so fences older leaders; in Kafka only a read does",
    diverges: true,
    matches({ field, kafka, ours, ...context }) {
      const written = acceptedBefore(context, "write").map(({ leaderEpoch }) => leaderEpoch);
      if (field === "leaderEpoch") return ours > kafka && written.includes(ours);
      return ours === "FENCED_LEADER_EPOCH" && written.some((epoch) => epoch > context.step.leaderEpoch);
    },
  },
  {
    reason: "initializing with the stored state epoch is a retry, and changes nothing; Kafka resets the state",
    diverges: true,
    matches(context) {
      const [last, ...earlier] = acceptedBefore(context, "initialize").reverse();
      return context.field !== "error" && earlier[0] !== undefined && earlier[0].stateEpoch === last.stateEpoch;
    },
  },
];

export const KNOWN = [...MEMBERS, ...RECORDS, ...STATE];
