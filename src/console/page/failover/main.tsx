/** The entry point of the self-contained page of `kontiki compare --watch`. */
import { render } from "preact";
import type { FailoverPair } from "../../../protocol/reports/failover-pair.js";
import { FailoverPage } from "./failover-page.js";

const pairs = JSON.parse(document.getElementById("pairs")?.textContent ?? "[]") as readonly FailoverPair[];
render(<FailoverPage pairs={pairs} />, document.body);
