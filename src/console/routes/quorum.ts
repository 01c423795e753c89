/** The quorum, for its picture. */
import type { Routes } from "../route.js";

export const QUORUM_ROUTES: Routes = {};
