/**
 * The console's browser application, which fetches views (src/protocol/reports) and renders them.
 *
 *   shell/     header, login and routing
 *   kit/       shared code: requests, polling, tables, charts, colours
 *   the rest   one directory per feature
 *
 * .ci/build/page.mjs bundles it, and concatenates all style sheets under this directory.
 */
import { render } from "preact";
import { App } from "./shell/app.js";
import { restoreTheme } from "./shell/theme.js";

restoreTheme();
render(<App />, document.body.appendChild(document.createElement("div")));
