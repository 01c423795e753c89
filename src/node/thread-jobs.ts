/** The worker jobs of real nodes. Every worker thread loads this module, so the schema parsers are imported lazily. */
import { SCHEMA_JOB, schemaJobOf } from "../broker/schemas/parsing/parse-compare-worker-job.js";
import { zstdDecoder } from "../platform/host/zstd-decoder.js";
import type { JobTable } from "../platform/world/world.js";
import { VALIDATE_GROUP_JOB, validateGroupJob } from "../protocol/records/multi-batch-validation-job.js";
import { VALIDATE_JOB, validateJobWith } from "../protocol/records/validation-worker-job.js";
import { commonJobs } from "./shared-worker-thread-jobs.js";

export const jobs: JobTable = {
  ...commonJobs,
  [VALIDATE_JOB]: validateJobWith(zstdDecoder),
  [VALIDATE_GROUP_JOB]: validateGroupJob(zstdDecoder),
  [SCHEMA_JOB]: async (...given) =>
    schemaJobOf((await import("../protocol/schemas/schema-format-lookup.js")).formatOf)(...given),
};
