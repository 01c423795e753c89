/** The errors in Kafka's log directories that prevent a takeover, each with a workaround. */
import type { Rejection } from "../types.js";

const RESTART = "Start the original broker, wait until its replicas are in sync, shut it down cleanly, and try again";

/** The message omits the partition, so that each topic is reported only once. */
export function oldFormat(topic: string): Rejection {
  return {
    code: "old-message-format",
    message: `topic ${topic} has messages in format 0 or 1, from before Kafka 0.11, which Kontiki does not read. In Kafka, remove message.format.version and log.message.format.version, then let retention delete those messages, or write them to a new topic and delete the old topic`,
  };
}

export function corruptLog(directory: string, what: string): Rejection {
  return {
    code: "damaged-log",
    message: `${what}, and truncating the log there would lose records. If another broker has an in-sync replica of this partition, move ${directory} out of log.dirs and start Kafka, which replicates the partition again. Otherwise use kontiki copy for the records that Kafka can still read`,
  };
}

export function oddBatch(directory: string, offset: number, what: string): Rejection {
  return {
    code: "unusable-batch",
    message: `${directory} has a batch with ${what} at offset ${offset}, which Kontiki cannot store. Let Kafka delete the segment that contains the batch, or write the topic's records to a new topic`,
  };
}

/** Without its offset index, both Kafka and the takeover read a segment and rebuild all of its indexes. */
export function wrongIndex(problem: string, segmentPath: string): Rejection {
  return {
    code: "wrong-index",
    message: `${problem}. When Kafka has stopped, delete ${segmentPath.replace(/log$/, "index")}: the takeover then reads that segment instead of relying on Kafka's indexes`,
  };
}

export function shortLog(
  directory: string,
  { end, recoveryPoint }: { readonly end: number; readonly recoveryPoint: number },
): Rejection {
  return {
    code: "short-log",
    message: `${directory} ends at offset ${end}, but the broker had flushed the log up to offset ${recoveryPoint}: files are missing. Restore the files, or let the broker recover the log. ${RESTART}`,
  };
}

export function unreadableCheckpoint(path: string): Rejection {
  return {
    code: "unreadable-file",
    message: `${path} cannot be read, and only the broker can recreate it. ${RESTART}`,
  };
}

/** Does not suggest starting Kafka without the file, because in KRaft mode Kafka would treat the log as stray. */
export function unreadableTopicId(path: string): Rejection {
  return {
    code: "unreadable-file",
    message: `${path} cannot be read. Replace it with the same file from another partition or replica of this topic`,
  };
}

/** Applies to Kontiki in ZooKeeper mode, because only Kontiki leaves a journal or a repair marker. */
export function unrecovered(path: string): Rejection {
  return { code: "not-recovered", message: `${path} shows that the node has records to recover or repair. ${RESTART}` };
}

export function changedDirectory(path: string): Rejection {
  return {
    code: "folder-changed",
    message: `the files in ${path} have changed since they were read: make sure that Kafka is stopped, and run the takeover again`,
  };
}
