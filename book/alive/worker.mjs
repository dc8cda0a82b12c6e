// The worker of a page: Python with the packages, for all labs of the page.
//
// The page begins with what alive.json says: the names of the files beside this one, their sizes in bytes, and outside
// English the `catalog` of the page's language. After that it sends requests, as JSON text. `host.py` answers them; its
// head says how a further kind is added there. What comes back is JSON text too, and objects of this file:
//
//   {type: "loading", loaded, total}    bytes so far
//   {type: "failed", text}              Python does not start

// Python starts with the part of each archive that labs need. Any other request waits for the rest.
const ARCHIVES = { library: "/lib/python314.zip", redislab: "/redislab.zip" };
const LAB_REQUESTS = ["warm up", "open", "open run", "tell", "link", "close"];

const at = (name) => new URL(name, import.meta.url).href;
let files;
let sizes;
let loaded = 0;
let total = 0;

// A file of ours, unpacked as it comes. The page is told how far it is, also while the file waits for `after`.
function unpacked(name, { type = "application/octet-stream", after = Promise.resolve() } = {}) {
  total += sizes[files[name]];
  const counted = new TransformStream({
    transform(piece, control) {
      loaded += piece.byteLength;
      self.postMessage({ type: "loading", loaded, total });
      control.enqueue(piece);
    },
  });
  return after.then(() => fetch(at(files[name]))).then((answer) => {
    if (!answer.ok) throw new Error(`${files[name]}: ${answer.status} ${answer.statusText}`);
    const plain = answer.body.pipeThrough(counted).pipeThrough(new DecompressionStream("gzip"));
    return new Response(plain, { headers: { "Content-Type": type } });
  });
}

const bytes = async (name, after) => new Uint8Array(await (await unpacked(name, { after })).arrayBuffer());

async function module(name) {
  const text = await (await unpacked(name, { type: "text/javascript" })).blob();
  const address = URL.createObjectURL(text);
  return import(address).finally(() => URL.revokeObjectURL(address));
}

// What Pyodide asks for by names of its own: the program, and the library of Python.
const asked = new Map();
const fetchAnything = self.fetch;
self.fetch = (address, ...options) =>
  asked.get(String(address).split("/").at(-1))?.() ?? fetchAnything(address, ...options);

async function startPython(lock, library) {
  const program = unpacked("wasm", { type: "application/wasm" });
  asked.set("pyodide.asm.wasm", () => program);
  asked.set("python_stdlib.zip", async () => new Response(await library));
  // Without its program, Pyodide would only log a warning, and then wait forever.
  const [{ loadPyodide }, script] = await Promise.all([import(at(files.loader)), module("script"), program]);
  const python = await loadPyodide({
    indexURL: at("./"),
    packageBaseUrl: at("./"), // nothing is ever loaded from there, and nothing from elsewhere
    lockFileContents: lock,
    createPyodideModule: script.default,
  });
  asked.clear();
  python.runPython("import redis");
  return python;
}

async function startHost({ lock, catalog }) {
  // The files come in the order in which they are needed, so Python starts while the later ones load.
  const library = bytes("library");
  const redislab = bytes("redislab", library);
  const translations = catalog && unpacked("catalog").then((file) => file.text());
  const [python, archive, messages] = await Promise.all([startPython(lock, library), redislab, translations]);
  python.FS.writeFile(ARCHIVES.redislab, archive);
  python.runPython(`import sys; sys.path.insert(0, "${ARCHIVES.redislab}")`);
  const host = python.pyimport("book.alive.host");
  host.post = (text) => self.postMessage(text);
  const completers = Object.entries(ARCHIVES).map(([name, path]) => host.defer(path, at(files[`more-${name}`])));
  host.enable_lua(at(files.lua));
  python.runPython("import redislab.views.resume"); // often before the reader's click
  if (catalog) host.use_catalog(catalog.language, messages);
  return { host, completers };
}

async function completeArchives() {
  const downloads = Object.keys(ARCHIVES).map((name) => bytes(`more-${name}`));
  const [{ completers }, ...rest] = await Promise.all([ready, ...downloads]);
  completers.forEach((complete, index) => complete(rest[index]));
}

const fail = (failure) => self.postMessage({ type: "failed", text: failure.message });
let ready = null;
let completed = null;
let turn = Promise.resolve();

self.onmessage = ({ data }) => {
  if (!ready) {
    files = { ...data.files, catalog: data.catalog?.file };
    ({ sizes } = data);
    ready = startHost(data);
    ready.catch(fail);
    return;
  }
  if (!LAB_REQUESTS.includes(JSON.parse(data).do)) completed ??= completeArchives();
  turn = Promise.all([ready, completed, turn]).then(([{ host }]) => host.hear(data)).catch(fail);
};
