/** Records, and changes to the cluster. */
import type { Routes } from "../route.js";

export const RECORD_ROUTES: Routes = {};
