/** All routes but those of the session. */
import type { Routes } from "./route.js";
import { CLUSTER_ROUTES } from "./routes/cluster.js";
import { EXPLAIN_ROUTES } from "./routes/explain.js";
import { QUORUM_ROUTES } from "./routes/quorum.js";
import { RECORD_ROUTES } from "./routes/records.js";

export const ROUTES: Routes = { ...CLUSTER_ROUTES, ...EXPLAIN_ROUTES, ...RECORD_ROUTES, ...QUORUM_ROUTES };
