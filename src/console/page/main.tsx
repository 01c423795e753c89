/**
 * The console's page. It asks the server for views (src/protocol/reports), and draws them:
 *
 *   shell/     header, login, and which view an address means
 *   kit/       what all views are made of: requests, polling, tables, charts, colours
 *   the rest   a folder for each subject
 *
 * .ci/build/page.mjs bundles it, and joins all style sheets below this folder.
 */
import { render } from "preact";
import { App } from "./shell/app.js";
import { restoreTheme } from "./shell/theme.js";

restoreTheme();
render(<App />, document.body.appendChild(document.createElement("div")));
