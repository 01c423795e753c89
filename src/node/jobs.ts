/** The jobs of simulated nodes. None awaits a module, which a simulation could not order. */
import { SCHEMA_JOB, schemaJobOf } from "../broker/schemas/parsing/job.js";
import type { JobTable } from "../platform/world/world.js";
import { formatOf } from "../protocol/schemas/formats.js";
import { commonJobs } from "./common-jobs.js";

export const jobs: JobTable = { ...commonJobs, [SCHEMA_JOB]: schemaJobOf(formatOf) };
