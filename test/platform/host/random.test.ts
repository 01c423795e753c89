import { describeRandom } from "../conformance/random.js";
import { makeHost } from "./world-factory.js";

describeRandom("Node", makeHost);
