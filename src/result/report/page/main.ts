/**
 * The script of the report page: plots, timeline, zoom, copy buttons and links. All other content
 * works without it.
 */

import { readPageData } from "./data.js";
import { showPage } from "./show.js";

void readPageData().then(showPage);
