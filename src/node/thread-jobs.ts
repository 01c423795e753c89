/** The jobs of real nodes. Worker threads load this module, and only the one that parses schemas loads their formats. */
import { SCHEMA_JOB, schemaJobOf } from "../broker/schemas/parsing/job.js";
import type { JobTable } from "../platform/world/world.js";
import { commonJobs } from "./common-jobs.js";

export const jobs: JobTable = {
  ...commonJobs,
  [SCHEMA_JOB]: async (...given) => schemaJobOf((await import("../protocol/schemas/formats.js")).formatOf)(...given),
};
