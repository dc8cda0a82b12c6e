// The worker of a page: Python with the packages, for all labs of the page.
//
// The page begins with what alive.json says (the names of the files beside this one, their sizes in bytes, the
// versions of packages, and outside English the `catalog` of the page's language) and `small`: whether to take the
// start that loads less. After that it sends requests, as JSON text. `host.py` answers them; its head says how a
// further kind is added there, and nothing has to be added here. What comes back is JSON text too, and objects of
// this file:
//
//   {type: "loading", loaded, total}    bytes so far
//   {type: "failed", text}              Python does not start

const at = (name) => new URL(name, import.meta.url).href;
let files;
let sizes;
let loaded = 0;
let total = 0;

// A file of ours, unpacked as it comes. The page is told how far it is.
function unpacked(name, type = "application/octet-stream") {
  total += sizes[files[name]];
  const counted = new TransformStream({
    transform(piece, control) {
      loaded += piece.byteLength;
      self.postMessage({ type: "loading", loaded, total });
      control.enqueue(piece);
    },
  });
  return fetch(at(files[name])).then((answer) => {
    if (!answer.ok) throw new Error(`${files[name]}: ${answer.status} ${answer.statusText}`);
    const plain = answer.body.pipeThrough(counted).pipeThrough(new DecompressionStream("gzip"));
    return new Response(plain, { headers: { "Content-Type": type } });
  });
}

const bytes = async (name) => new Uint8Array(await (await unpacked(name)).arrayBuffer());

async function module(name) {
  const text = await (await unpacked(name, "text/javascript")).blob();
  const address = URL.createObjectURL(text);
  return import(address).finally(() => URL.revokeObjectURL(address));
}

// What Pyodide asks for by names of its own: the program, and the library of Python.
const asked = new Map();
const fetchAnything = self.fetch;
self.fetch = (address, ...options) =>
  asked.get(String(address).split("/").at(-1))?.() ?? fetchAnything(address, ...options);

async function load(lock, settings) {
  // Without its program, Pyodide only logs a warning, and then waits forever.
  const missing = new Promise((_, reject) => {
    asked.set("pyodide.asm.wasm", () => {
      const program = unpacked("wasm", "application/wasm");
      program.catch(reject);
      return program;
    });
  });
  const script = module("script");
  const { loadPyodide } = await import(at(files.loader));
  const { default: make } = await script;
  return Promise.race([missing, loadPyodide({
    indexURL: at("./"),
    packageBaseUrl: at("./"), // nothing is ever loaded from there, and nothing from elsewhere
    lockFileContents: lock,
    createPyodideModule: make,
    ...settings(make),
  })]);
}

// Python as it was when the site was built, the first lab included. The files that it had are no part of that,
// but packages look their own versions up in files, and tell them to servers.
async function fromMemory({ lock, versions }) {
  const memory = bytes("memory");
  asked.set("python_stdlib.zip", () => Promise.resolve(new Response("")));
  const python = await load(lock, (make) => ({
    _loadSnapshot: memory,
    async createPyodideModule(options) {
      const program = await make(options);
      program.growMemory((await memory).byteLength); // Pyodide leaves it as large as it begins
      return program;
    },
  }));
  for (const [name, version] of Object.entries(versions)) {
    const folder = `${python._api.sitePackages}/${name}-${version}.dist-info`;
    python.FS.mkdirTree(folder);
    python.FS.writeFile(`${folder}/METADATA`, `Metadata-Version: 2.1\nName: ${name}\nVersion: ${version}\n`);
  }
  return python;
}

// Python from the start, with the modules that the first lab needs.
async function fromBytecode({ lock }) {
  const redislab = bytes("first-redislab");
  asked.set("python_stdlib.zip", () => unpacked("first-library"));
  const python = await load(lock, () => ({}));
  python.FS.writeFile("/redislab.zip", await redislab);
  python.runPython("import sys; sys.path.insert(0, '/redislab.zip')");
  return python;
}

async function start(about) {
  if (!about.small) {
    try {
      return await fromMemory(about);
    } catch (failure) {
      console.info("redislab: Python starts from its files, as its memory was of no use here:", failure.message);
    }
  }
  return fromBytecode(about);
}

// All modules of the library, of the packages and of redislab: for whatever needs more than the first lab.
let complete = (python, host) => {
  const all = Promise.all([bytes("library"), bytes("redislab")]).then(([library, redislab]) => {
    python.FS.writeFile("/lib/python314.zip", library);
    python.FS.writeFile("/redislab.zip", redislab);
    python.runPython("import sys, zipimport; zipimport._zip_directory_cache.clear(); sys.path_importer_cache.clear()");
    host.enable_lua(at(files.lua));
  });
  complete = () => all;
  return all;
};

async function startHost(about) {
  const { catalog } = about;
  const [python, messages] = await Promise.all([start(about), catalog && unpacked("catalog").then((file) => file.text())]);
  const host = python.pyimport("book.alive.host");
  host.post = (text) => self.postMessage(text);
  if (catalog) host.use_catalog(catalog.language, messages);
  return { host, python };
}

let ready = null;
let turn = Promise.resolve();

self.onmessage = ({ data }) => {
  if (!ready) {
    files = { ...data.files, catalog: data.catalog?.file };
    ({ sizes } = data);
    ready = startHost(data);
    ready.catch((failure) => self.postMessage({ type: "failed", text: failure.message }));
    return;
  }
  turn = turn.then(async () => {
    const { host, python } = await ready;
    if (!host.is_at_hand(data)) await complete(python, host);
    await host.hear(data);
  }).catch((failure) => self.postMessage({ type: "failed", text: failure.message }));
};
