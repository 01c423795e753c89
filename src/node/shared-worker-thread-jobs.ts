/**
 * The broker's worker thread jobs, except for the schema job, which thread-jobs.ts and simulation-worker-jobs.ts each
 * add differently.
 */
import { COMPACT_JOB, compactJob } from "../broker/log/compact/compactor-worker-job.js";
import { PASSWORD_JOB, passwordJob } from "../protocol/security/sasl/password-hashing-job.js";
import { FIND_TIMESTAMP_JOB, findTimestampJob } from "../protocol/records/find-timestamp.js";
import { VALIDATE_COPIED_JOB, validateCopiedJob } from "../protocol/records/validate-mirrored-batches.js";
import { VALIDATE_GROUP_JOB, validateGroupJob } from "../protocol/records/multi-batch-validation-job.js";
import { VALIDATE_JOB, validateJob } from "../protocol/records/validation-worker-job.js";
import type { JobTable } from "../platform/world/world.js";
import { PKCS12_JOB, pkcs12Job } from "../platform/host/tls/pkcs12.js";

export const commonJobs: JobTable = {
  [VALIDATE_JOB]: validateJob,
  [VALIDATE_GROUP_JOB]: validateGroupJob(),
  [VALIDATE_COPIED_JOB]: validateCopiedJob,
  [FIND_TIMESTAMP_JOB]: findTimestampJob,
  [COMPACT_JOB]: compactJob,
  [PASSWORD_JOB]: passwordJob,
  [PKCS12_JOB]: pkcs12Job,
};
