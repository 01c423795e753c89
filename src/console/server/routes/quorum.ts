/** The quorum, for its picture. */
import { quorumView } from "../../../tools/overview/quorum.js";
import type { Routes } from "../route.js";

export const QUORUM_ROUTES: Routes = { quorum: { get: ({ client }) => quorumView(client) } };
