// The pages that run labs and cells. They share a process, because loading the document costs more than their tests.
// Each file also runs by itself.
// environment: node

import "./labs/cells.mjs";
import "./labs/incidents.mjs";
import "./labs/page.mjs";
import "./labs/run.mjs";
