/** Jobs that the broker offloads to worker threads, which load this module. An in-process cluster runs them by the same table. */
import { COMPACT_JOB, compactJob } from "../broker/log/compact/compact-job.js";
import { SCHEMA_JOB, schemaJobOf } from "../broker/schemas/parsing/job.js";
import { formatOf } from "../protocol/schemas/formats.js";
import { PASSWORD_JOB, passwordJob } from "../protocol/security/sasl/password-job.js";
import { VALIDATE_COPIED_JOB, validateCopiedJob } from "../protocol/records/validate-copied.js";
import { VALIDATE_JOB, validateJob } from "../protocol/records/validate-job.js";
import type { JobTable } from "../platform/world/world.js";

export const jobs: JobTable = {
  [VALIDATE_JOB]: validateJob,
  [VALIDATE_COPIED_JOB]: validateCopiedJob,
  [COMPACT_JOB]: compactJob,
  [PASSWORD_JOB]: passwordJob,
  [SCHEMA_JOB]: schemaJobOf(formatOf),
};
