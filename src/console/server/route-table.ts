/** The table of all routes except `session`, `login` and `logout`. */
import type { Routes } from "./route-types.js";
import { ACCESS_ROUTES } from "./routes/access.js";
import { CHANGE_ROUTES } from "./routes/topic-and-group-mutations.js";
import { CLUSTER_ROUTES } from "./routes/cluster.js";
import { GROUP_ROUTES } from "./routes/groups.js";
import { RECORD_ROUTES } from "./routes/records.js";
import { SUBJECT_ROUTES } from "./routes/subjects.js";

export const ROUTES: Routes = {
  ...CLUSTER_ROUTES,
  ...GROUP_ROUTES,
  ...RECORD_ROUTES,
  ...SUBJECT_ROUTES,
  ...CHANGE_ROUTES,
  ...ACCESS_ROUTES,
};
