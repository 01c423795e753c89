/** The worker jobs of simulated nodes. None uses a dynamic import, whose timing a simulation cannot control. */
import { SCHEMA_JOB, schemaJobOf } from "../broker/schemas/parsing/parse-compare-worker-job.js";
import type { JobTable } from "../platform/world/world.js";
import { formatOf } from "../protocol/schemas/schema-format-lookup.js";
import { commonJobs } from "./shared-worker-thread-jobs.js";

export const jobs: JobTable = { ...commonJobs, [SCHEMA_JOB]: schemaJobOf(formatOf) };
