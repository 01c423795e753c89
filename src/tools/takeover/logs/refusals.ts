/** What in Kafka's folders stops a takeover, and the way round each. */
import type { Refusal } from "../types.js";

const RESTART = "Start it, wait until it is in sync, stop it in order, and try again";

/** It names no partition, so that a topic is refused once. */
export function oldFormat(topic: string): Refusal {
  return {
    code: "old-message-format",
    message: `topic ${topic} has messages in format 0 or 1, from before Kafka 0.11, which Kontiki does not read. In Kafka, remove message.format.version and log.message.format.version, then let retention delete those messages, or write them to a new topic and delete this one`,
  };
}

export function damagedLog(folder: string, what: string): Refusal {
  return {
    code: "damaged-log",
    message: `${what}, and records would be lost if the log ended there. If another broker has this partition in sync, move ${folder} out of log.dirs and start Kafka, which fetches it again. Otherwise use kontiki copy for what Kafka can still read`,
  };
}

export function oddBatch(folder: string, offset: number, what: string): Refusal {
  return {
    code: "unusable-batch",
    message: `${folder} has a batch with ${what} at offset ${offset}, which Kontiki cannot store. Let Kafka delete the segment that has it, or write the topic's records to a new one`,
  };
}

/** Without its offset index, both Kafka and the takeover read a segment and rebuild all of its indexes. */
export function wrongIndex(problem: string, segmentPath: string): Refusal {
  return {
    code: "wrong-index",
    message: `${problem}. When Kafka has stopped, delete ${segmentPath.replace(/log$/, "index")}: the takeover then reads that segment instead of relying on Kafka's indexes`,
  };
}

export function shortLog(
  folder: string,
  { end, recoveryPoint }: { readonly end: number; readonly recoveryPoint: number },
): Refusal {
  return {
    code: "short-log",
    message: `${folder} ends at offset ${end}, but the broker had synced it up to ${recoveryPoint}: files are missing. Put them back, or let the broker settle it. ${RESTART}`,
  };
}

export function unreadableCheckpoint(path: string): Refusal {
  return {
    code: "unreadable-file",
    message: `${path} cannot be read, and only the broker can write it anew. ${RESTART}`,
  };
}

/** It does not advise a start of Kafka without that file: in KRaft mode Kafka takes such a log for a stray. */
export function unreadableTopicId(path: string): Refusal {
  return {
    code: "unreadable-file",
    message: `${path} cannot be read. Put that of another partition or replica of this topic in its place`,
  };
}

/** Only Kontiki leaves a journal or a marker. */
export function unrecovered(path: string): Refusal {
  return { code: "not-recovered", message: `${path} shows that the node has records to recover or repair. ${RESTART}` };
}

export function changedFolder(path: string): Refusal {
  return {
    code: "folder-changed",
    message: `the files in ${path} have changed since they were read: make sure that Kafka is stopped, and run the takeover again`,
  };
}
