// Compiles Python's library and the packages for Pyodide, so that no browser has to:
//
//   node bytecode.mjs PYODIDE LIBRARY.zip SOURCE.zip TARGET.zip [MODULES.txt]
//
// Python starts with LIBRARY.zip. TARGET.zip has the files of SOURCE.zip, with bytecode in place of each
// .py file. Nothing in it is compressed: it is packed as a whole later, which makes it smaller.
// If SOURCE.zip is redislab, MODULES.txt gets the names of the modules that labs need (`lab_imports.py`).
import { readFileSync, writeFileSync } from "node:fs";
import { pathToFileURL } from "node:url";

process.on("uncaughtException", ({ message }) => { // node would print all of Pyodide with it
  // Of a Python traceback, only the innermost file and the error.
  console.error(message.slice(Math.max(0, message.lastIndexOf('  File "'))));
  process.exit(1);
});
const [folder, library, source, target, modules] = process.argv.slice(2);
const { loadPyodide } = await import(pathToFileURL(`${folder}/pyodide.mjs`).href);
// Column numbers only serve to underline source lines in tracebacks, and the source stays out.
const env = { PYTHONNODEBUGRANGES: "1" };
const pyodide = await loadPyodide({ indexURL: `${folder}/`, stdLibURL: library, env });
pyodide.FS.writeFile("/source.zip", readFileSync(source));
// Of all but redislab, the docstrings stay out: a quarter of the size, and no lesson asks for them.
pyodide.runPython(`
import importlib.util, marshal, zipfile
from zipfile import ZipFile, ZipInfo

HEAD = importlib.util.MAGIC_NUMBER + bytes(12)  # no date and no size of a source to compare with
with ZipFile("/source.zip") as source, ZipFile("/target.zip", "w", zipfile.ZIP_STORED) as target:
    for name in source.namelist():
        if name.endswith("/"):
            continue
        data = source.read(name)
        if name.endswith(".py") and not name.startswith("notebooks/"):
            level = 0 if name.startswith(("redislab/", "book/")) else 2
            code = compile(data, name, "exec", dont_inherit=True, optimize=level)
            name, data = name + "c", HEAD + marshal.dumps(code)
        target.writestr(ZipInfo(name), data)
`);
writeFileSync(target, pyodide.FS.readFile("/target.zip"));
if (modules) {
  writeFileSync(modules, pyodide.runPython(`
import sys
sys.path.insert(0, "/target.zip")
from book.alive.lab_imports import lab_modules
" ".join(lab_modules(target.namelist()))
`));
}
