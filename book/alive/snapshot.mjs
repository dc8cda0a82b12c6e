// Makes the memory that Python has when it can start at once: with the packages imported, and with the
// lab of the first page made.
//
//   node snapshot.mjs PYODIDE LIBRARY.zip REDISLAB.zip FIRST.json TARGET.bin
//
// FIRST.json is {kind, scenario, time} of that lab. TARGET.json gets the names of all modules that were
// imported until then. Pyodide knows how to save and load its memory, but does not
// promise to: `worker.mjs` starts from bytecode where that fails, and the version of Pyodide is pinned.
import { readFileSync, writeFileSync } from "node:fs";
import { pathToFileURL } from "node:url";

process.on("uncaughtException", ({ message }) => { // node would print all of Pyodide with it
  console.error(message);
  process.exit(1);
});
const [folder, library, redislab, first, target] = process.argv.slice(2);
const { loadPyodide } = await import(pathToFileURL(`${folder}/pyodide.mjs`).href);
const pyodide = await loadPyodide({ indexURL: `${folder}/`, stdLibURL: library, _makeSnapshot: true });
pyodide.FS.writeFile("/redislab.zip", readFileSync(redislab));
pyodide.globals.set("first", readFileSync(first, "utf8"));
const modules = pyodide.runPython(`
import gc, json, linecache, re, sys, zipimport
sys.path.insert(0, "/redislab.zip")

class Requests:
    """Records every import, for sys.modules lacks the modules that were taken out of it again."""
    names = set()
    def find_spec(name, path=None, target=None):
        Requests.names.add(name)

sys.meta_path.insert(0, Requests)
from book.alive import host
host.prepare(**json.loads(first))
sys.meta_path.remove(Requests)
del first
# Files are no part of the memory: forget what was read of them.
linecache.clearcache()
re.purge()
sys.path_importer_cache.clear()
zipimport._zip_directory_cache.clear()
if "importlib.metadata" in sys.modules:  # it keeps the archives on sys.path open
    sys.modules["importlib.metadata"].FastPath.__new__.cache_clear()
gc.collect()
json.dumps(sorted({*sys.modules, *Requests.names}))
`);
// A file that is open now would be a bad descriptor in the browser.
const open = pyodide.FS.streams.filter((stream) => stream?.fd > 2 && pyodide.FS.isFile(stream.node.mode));
if (open.length) throw new Error(`files are still open: ${open.map(({ path }) => path).join(", ")}`);
writeFileSync(target.replace(/\.bin$/, ".json"), modules);

// What is free still holds what was there, and zeros pack better. Python keeps small blocks in pools of
// its own, so let it fill those with zeros first, and give the pools back; then take all that
// is free below the end of the heap, in pieces from large to small.
pyodide.runPython(`
blocks = [bytes(size) for size in range(16, 480, 16) for _ in range(400_000 // size)]
del blocks
gc.collect()
`);
const { _module: wasm } = pyodide;
const end = wasm.HEAPU32[wasm._emscripten_get_sbrk_ptr() >>> 2];
const taken = [];
for (let size = 4 << 20; size >= 64; size >>= 1) {
  for (let at = wasm._malloc(size); at; at = wasm._malloc(size)) {
    if (at >= end) {
      wasm._free(at);
      break;
    }
    wasm.HEAPU8.fill(0, at, at + size);
    taken.push(at);
  }
}
taken.forEach((at) => wasm._free(at));
writeFileSync(target, pyodide.makeMemorySnapshot({ serializer: () => ({}) }));
