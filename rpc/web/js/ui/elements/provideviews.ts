// The exports of a lazy module would be a file of their own, which would take a
// connection from the first calls. So this module has none.
import { setViews } from "./loadedviews.ts";
import * as views from "./views.ts";

setViews(views);
