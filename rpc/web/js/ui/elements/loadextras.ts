import { provideExtras } from "../core/extras.ts";
import { retry } from "../core/lazy.ts";

provideExtras(() => retry(import("./extras.ts")));
