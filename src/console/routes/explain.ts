/** Why a partition or a group is as it is. */
import type { Routes } from "../route.js";

export const EXPLAIN_ROUTES: Routes = {};
