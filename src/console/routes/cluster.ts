/** The cluster at a glance, its topics and its groups. */
import type { Routes } from "../route.js";

export const CLUSTER_ROUTES: Routes = {};
