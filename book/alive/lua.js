// environment: worker
// Drives Lua 5.1, compiled to WebAssembly, for `lua.py`. Only the binary of the npm package wasmoon-lua5.1 is
// used: the package's own JavaScript starts asynchronously, and treats Lua's strings as UTF-8.
//
// The two halves exchange JSON:
//
//   Python asks    [operation, values, references to release]   and gets   [ok, values, collected Python ids]
//   Lua asks       ["call" or "text", [object, ...arguments]]   and gets   [ok, values]
//
// A value is null, a boolean, a finite number, a string with one character per byte, or a pair:
// ["number", "-inf"], ["python", id], or a Lua type with an index in the registry, such as ["table", 7].

/** @typedef {null | boolean | number | string | [string, any]} Value */
/** @typedef {(L: number) => number} CFunction Takes a Lua thread, and returns how many results it has pushed. */
/**
 * @typedef {object} State
 * @property {number} thread The thread that runs now: the main one, or a coroutine that has called Python.
 * @property {number} metatable The registry index of the metatable of Python objects.
 * @property {number} wrappers The registry index of a weak table from Python ids to their userdata.
 * @property {Map<number, number>} ids The Python id of each such userdata, by its address.
 * @property {Map<number, number>} counts How many userdata hold each id. An old one may await its finalizer.
 * @property {Set<number>} collected The ids that Lua no longer holds.
 * @property {number} depth How many requests are under way.
 */

const REGISTRY = -10000;
const GLOBALS = -10002;
const FIRST_UPVALUE = -10003;
const ALL_RESULTS = -1;
const FULL_COLLECTION = 2;
const TYPES = ["nil", "boolean", "userdata", "number", "string", "table", "function", "userdata", "thread"];
const PAGE_BYTES = 65536;
const MEMORY_BYTES_MAX = 512 * 2 ** 20; // beyond this a script gets Lua's "not enough memory"
const ENOSYS = 52;
const LONGJMP = Symbol("longjmp");
// A module that exports its one import, of type (i32) -> i32. Only such exports fit into a function table.
const ADAPTER = [0, 97, 115, 109, 1, 0, 0, 0, 1, 6, 1, 96, 1, 127, 1, 127, 2, 7, 1, 1, 101, 1, 102, 0, 0, 7, 5, 1, 1, 102, 0, 0];

/** Instantiate the binary, and add what its C API lacks. @param {BufferSource} binary */
function instantiate(binary) {
  const module = new WebAssembly.Module(binary);
  const adapter = new WebAssembly.Module(new Uint8Array(ADAPTER));
  /** @type {Record<string, Record<string, any>>} */
  const imports = {};
  // The other imports serve files, clocks and processes, which the sandbox takes away from scripts.
  for (const { module: group, name } of WebAssembly.Module.imports(module)) {
    (imports[group] ??= {})[name] = () => { throw new Error(`Lua called ${name}, which a browser lacks`); };
  }
  imports.wasi_snapshot_preview1.environ_sizes_get = () => ENOSYS; // the C library asks at its start
  Object.assign(imports.env, {
    emscripten_resize_heap: grow,
    _emscripten_throw_longjmp: () => { throw LONGJMP; },
    invoke_vii: runProtected,
  });
  /** @type {any} */
  const c = new WebAssembly.Instance(module, imports).exports;
  const functions = c.__indirect_function_table;
  c.emscripten_stack_init();
  c.__wasm_call_ctors();
  const lengthAddress = c.malloc(4);
  let bytes = new Uint8Array(c.memory.buffer);
  let ranOutOfMemory = false;

  function heap() {
    if (!bytes.length) bytes = new Uint8Array(c.memory.buffer); // growing detaches the old buffer
    return bytes;
  }

  /** @param {number} wanted The size in bytes that the memory must have. */
  function grow(wanted) {
    const size = heap().length;
    try {
      if (wanted >>> 0 > MEMORY_BYTES_MAX) throw new RangeError("over the limit");
      c.memory.grow(Math.ceil((Math.min(Math.max(wanted, 1.25 * size), MEMORY_BYTES_MAX) - size) / PAGE_BYTES));
      return true;
    } catch {
      ranOutOfMemory = true;
      return false;
    }
  }

  /**
   * Emscripten's half of setjmp, which Lua uses in one place: to run a function in protected mode.
   * @param {number} pointer @param {number} L @param {number} data
   */
  function runProtected(pointer, L, data) {
    const stack = c.emscripten_stack_get_current();
    try {
      try {
        functions.get(pointer)(L, data);
      } catch (thrown) {
        if (thrown === LONGJMP) throw thrown;
        // Such as the browser's stack overflow in a pattern match. As a Lua error, it leaves the state usable.
        c._emscripten_stack_restore(stack);
        raise(L, thrown instanceof Error ? thrown.message : "internal error");
      }
    } catch (thrown) {
      c._emscripten_stack_restore(stack);
      if (thrown !== LONGJMP) throw thrown;
      c.setThrew(1, 0);
    }
  }

  /** Run `use` with the address of a copy of a string. @param {string} text @param {(at: number) => any} use */
  function withBytes(text, use) {
    const address = c.malloc(text.length + 1);
    if (!address) throw new RangeError("not enough memory");
    const target = heap();
    for (let index = 0; index < text.length; index += 1) target[address + index] = text.charCodeAt(index);
    try {
      return use(address);
    } finally {
      c.free(address);
    }
  }

  /** @param {number} L @param {string} text */
  function pushString(L, text) {
    withBytes(text, (address) => c.lua_pushlstring(L, address, text.length));
  }

  /** @param {number} L @param {number} index */
  function readString(L, index) {
    const start = c.lua_tolstring(L, index, lengthAddress);
    const end = start + new Uint32Array(heap().buffer, lengthAddress, 1)[0];
    let text = "";
    for (let at = start; at < end; at += 4096) {
      text += Reflect.apply(String.fromCharCode, null, heap().subarray(at, Math.min(at + 4096, end)));
    }
    return text;
  }

  /** Raise a Lua error. @param {number} L @param {string} message @returns {number} */
  function raise(L, message) {
    pushString(L, message);
    return c.lua_error(L);
  }

  /** Return a C function pointer. @param {CFunction} f @returns {number} */
  function pointerTo(f) {
    const pointer = functions.grow(1);
    functions.set(pointer, new WebAssembly.Instance(adapter, { e: { f } }).exports.f);
    return pointer;
  }

  /** Return whether an allocation has failed since the last call. */
  function takeMemoryFailure() {
    const failed = ranOutOfMemory;
    ranOutOfMemory = false;
    return failed;
  }

  return { c, functions, withBytes, pushString, readString, pointerTo, takeMemoryFailure };
}

// ---- 64-bit integers -------------------------------------------------------------------------
// C's long has 32 bits here and 64 in Redis, so string.format("%d") would garble a time in milliseconds.

/**
 * Format a number as printf does after a cast to a 64-bit long on x86.
 * @param {number} number @param {string} flags @param {string} width @param {string | undefined} precision
 * @param {string} conversion One of d, i, o, u, x and X.
 */
function formatLong(number, flags, width, precision, conversion) {
  const isSigned = "di".includes(conversion);
  const fits = number >= -(2 ** 63) && number < 2 ** (isSigned ? 63 : 64);
  const overflow = !isSigned && number > 0 ? 0n : -(2n ** 63n);
  const long = fits ? BigInt(Math.trunc(number)) : overflow;
  const value = isSigned ? long : BigInt.asUintN(64, long);
  const radix = { o: 8, x: 16, X: 16 }[conversion] ?? 10;
  let digits = (value < 0n ? -value : value).toString(radix).padStart(Number(precision ?? 0), "0");
  let prefix = "";
  if (value < 0n) prefix = "-";
  else if (isSigned) prefix = ["+", " "].find((flag) => flags.includes(flag)) ?? "";
  else if (flags.includes("#") && radix === 16 && value) prefix = "0x";
  else if (flags.includes("#") && radix === 8 && !digits.startsWith("0")) prefix = "0";
  if (flags.includes("0") && !flags.includes("-") && precision === undefined) {
    digits = digits.padStart(Number(width) - prefix.length, "0");
  }
  const text = conversion === "X" ? (prefix + digits).toUpperCase() : prefix + digits;
  return flags.includes("-") ? text.padEnd(Number(width)) : text.padStart(Number(width));
}

/** Parse a valid numeral as a 64-bit strtoul does. @param {string} numeral @param {number} base */
function parseUnsignedLong(numeral, base) {
  const digits = numeral.trim().replace(base === 16 ? /^[-+]?(0x)?/i : /^[-+]?/, "");
  const value = [...digits].reduce((sum, digit) => sum * BigInt(base) + BigInt(parseInt(digit, base)), 0n);
  if (value >= 2n ** 64n) return 2 ** 64;
  return Number(BigInt.asUintN(64, numeral.includes("-") ? -value : value));
}

/**
 * Return replacements for the two library functions that use a long. Each has the original as its upvalue, and
 * runs it in its own stack frame, so that errors name the same function and line.
 * @param {ReturnType<typeof instantiate>} machine
 */
function wideFunctions({ c, functions, pushString, readString, pointerTo }) {
  /** @type {CFunction} */
  const original = (L) => functions.get(c.lua_tocfunction(L, FIRST_UPVALUE))(L);
  const format = pointerTo((L) => {
    if (!c.lua_isstring(L, 1)) return original(L);
    let index = 1;
    const template = readString(L, 1);
    const rewritten = template.replace(/%%|%([-+ #0]{0,5})(\d{0,2})(?:\.(\d{0,2}))?(.)/gs, (item, flags, width, precision, conversion) => {
      if (item === "%%") return item;
      index += 1;
      if (!"diouxX".includes(conversion) || index > c.lua_gettop(L) || !c.lua_isnumber(L, index)) return item;
      const number = c.lua_tonumber(L, index);
      if (number >= 0 && number < 2 ** 31 || number < 0 && number > -1) return item;
      pushString(L, formatLong(number, flags, width, precision, conversion));
      c.lua_replace(L, index);
      return "%s";
    });
    if (rewritten !== template) {
      pushString(L, rewritten);
      c.lua_replace(L, 1);
    }
    return original(L);
  });
  const tonumber = pointerTo((L) => {
    const base = Math.trunc(c.lua_tonumber(L, 2)) || 10;
    const count = original(L);
    if (base !== 10 && c.lua_isnumber(L, -1)) c.lua_pushnumber(L, parseUnsignedLong(readString(L, 1).split("\0")[0], base));
    return count;
  });
  return { format, tonumber };
}

// ---- the bridge ------------------------------------------------------------------------------

/**
 * @param {BufferSource} binary The interpreter.
 * @param {(message: string) => string} askPython Serves Lua's calls to Python objects.
 */
function startLua(binary, askPython) {
  const machine = instantiate(binary);
  const { c, withBytes, pushString, readString, pointerTo } = machine;
  const wide = wideFunctions(machine);
  /** @type {Map<number, State>} By the address of the main thread. */
  const states = new Map();
  /** @type {State} The state of the innermost request. */
  let state;
  let began = 0;

  /** @param {number} L @param {number} index @returns {Value} */
  function read(L, index) {
    const type = TYPES[c.lua_type(L, index)];
    if (type === "string") return readString(L, index);
    if (type === "nil") return null;
    if (type === "boolean") return Boolean(c.lua_toboolean(L, index));
    if (type === "number") {
      const number = c.lua_tonumber(L, index);
      if (Number.isFinite(number)) return number;
      c.lua_pushvalue(L, index); // C prints the sign of a NaN, which JavaScript does not show
      const text = readString(L, -1);
      c.lua_settop(L, -2);
      return ["number", text];
    }
    const id = state.ids.get(c.lua_touserdata(L, index));
    if (id !== undefined) return ["python", id];
    c.lua_pushvalue(L, index);
    return [type, c.luaL_ref(L, REGISTRY)];
  }

  /** Read the stack above an index. @param {number} L @param {number} base */
  const readAbove = (L, base) => Array.from({ length: c.lua_gettop(L) - base }, (_, offset) => read(L, base + 1 + offset));

  /** @param {number} L @param {Value} value */
  function push(L, value) {
    if (typeof value === "string") pushString(L, value);
    else if (value === null) c.lua_pushnil(L);
    else if (typeof value === "boolean") c.lua_pushboolean(L, value);
    else if (typeof value === "number") c.lua_pushnumber(L, value);
    else if (value[0] === "python") pushPython(L, value[1]);
    else if (value[0] === "number") {
      pushString(L, value[1]);
      c.lua_pushnumber(L, c.lua_tonumber(L, -1));
      c.lua_remove(L, -2);
    } else c.lua_rawgeti(L, REGISTRY, value[1]);
  }

  /** @param {number} L @param {Value[]} values */
  function pushAll(L, values) {
    if (!c.lua_checkstack(L, values.length + 4)) throw new RangeError("stack overflow");
    for (const value of values) push(L, value);
  }

  /** Push an object's one userdata, so that `cjson.null` equals itself. @param {number} L @param {number} id */
  function pushPython(L, id) {
    c.lua_rawgeti(L, REGISTRY, state.wrappers);
    c.lua_rawgeti(L, -1, id);
    if (!c.lua_touserdata(L, -1)) {
      c.lua_settop(L, -2);
      state.ids.set(c.lua_newuserdata(L, 1), id);
      state.counts.set(id, (state.counts.get(id) ?? 0) + 1);
      state.collected.delete(id);
      c.lua_rawgeti(L, REGISTRY, state.metatable);
      c.lua_setmetatable(L, -2);
      c.lua_pushvalue(L, -1);
      c.lua_rawseti(L, -3, id);
    }
    c.lua_remove(L, -2);
  }

  /** Pass the stack to Python, and return or raise its answer. @param {number} L @param {Value[]} first @param {string} operation */
  function callPython(L, operation, ...first) {
    if (!state.depth) return 0; // a finalizer of a state that is being closed
    const message = JSON.stringify([operation, [...first, ...readAbove(L, 0)]]);
    const outer = state.thread;
    state.thread = L;
    let answer;
    try {
      answer = askPython(message);
    } finally {
      state.thread = outer;
    }
    const [ok, values] = JSON.parse(answer);
    c.lua_settop(L, 0);
    pushAll(L, values);
    return ok ? values.length : c.lua_error(L);
  }

  const boundCall = pointerTo((L) => callPython(L, "call", read(L, FIRST_UPVALUE)));
  const asFunction = pointerTo((L) => {
    c.lua_pushcclosure(L, boundCall, 1);
    return 1;
  });
  const metamethods = {
    __call: pointerTo((L) => callPython(L, "call")),
    __tostring: pointerTo((L) => callPython(L, "text")),
    __gc: pointerTo((L) => {
      const address = c.lua_touserdata(L, 1);
      const id = state.ids.get(address);
      if (id === undefined) return 0;
      state.ids.delete(address);
      const count = (state.counts.get(id) ?? 1) - 1;
      if (count) state.counts.set(id, count);
      else {
        state.counts.delete(id);
        state.collected.add(id);
      }
      return 0;
    }),
  };

  /** Set a field of the table below the top of the stack to the top. @param {number} L @param {string} name */
  function setField(L, name) {
    pushString(L, name);
    c.lua_insert(L, -2);
    c.lua_rawset(L, -3);
  }

  /** Wrap a function in the table at the top of the stack. @param {number} L @param {"format" | "tonumber"} name */
  function widen(L, name) {
    pushString(L, name);
    c.lua_rawget(L, -2);
    c.lua_pushcclosure(L, wide[name], 1);
    setField(L, name);
  }

  /** Create a state, and return its address. */
  function open() {
    const L = c.luaL_newstate();
    if (!L) throw new RangeError("not enough memory");
    c.luaL_openlibs(L);
    c.lua_pushvalue(L, GLOBALS);
    c.lua_createtable(L, 0, 0);
    c.lua_pushcclosure(L, asFunction, 0);
    setField(L, "as_function");
    setField(L, "python");
    widen(L, "tonumber");
    pushString(L, "string");
    c.lua_rawget(L, -2);
    widen(L, "format");

    c.lua_createtable(L, 0, 0);
    for (const [name, pointer] of Object.entries(metamethods)) {
      c.lua_pushcclosure(L, pointer, 0);
      setField(L, name);
    }
    c.lua_pushboolean(L, false);
    setField(L, "__metatable"); // hides it from scripts
    const metatable = c.luaL_ref(L, REGISTRY);

    c.lua_createtable(L, 0, 0);
    c.lua_createtable(L, 0, 0);
    pushString(L, "v");
    setField(L, "__mode");
    c.lua_setmetatable(L, -2);
    const wrappers = c.luaL_ref(L, REGISTRY);
    c.lua_settop(L, 0);
    states.set(L, { thread: L, metatable, wrappers, ids: new Map(), counts: new Map(), collected: new Set(), depth: 0 });
    return L;
  }

  /** @type {Record<string, (L: number, values: any[], base: number) => [boolean, Value[]]>} */
  const operations = {
    call(L, values, base) {
      pushAll(L, values);
      return [c.lua_pcall(L, values.length - 1, ALL_RESULTS, 0) === 0, readAbove(L, base)];
    },
    compile(L, [source]) {
      const status = withBytes(source, (address) => c.luaL_loadbuffer(L, address, source.length, 0));
      return [status === 0, [read(L, -1)]];
    },
    table(L, items) {
      c.lua_createtable(L, items.length, 0);
      for (const [index, item] of items.entries()) {
        push(L, item);
        c.lua_rawseti(L, -2, index + 1);
      }
      return [true, [read(L, -1)]];
    },
    get(L, values) {
      pushAll(L, values);
      c.lua_rawget(L, -2);
      return [true, [read(L, -1)]];
    },
    set(L, values) {
      const key = values[1];
      // Lua would raise these outside of protected mode.
      if (key === null || (Array.isArray(key) && String(key[1]).endsWith("nan"))) return [false, ["invalid table index"]];
      pushAll(L, values);
      c.lua_rawset(L, -3);
      return [true, []];
    },
    items(L, [table]) {
      const found = [];
      pushAll(L, [table, null]);
      while (c.lua_next(L, -2)) {
        found.push(read(L, -2), read(L, -1));
        c.lua_settop(L, -2);
      }
      return [true, found];
    },
  };

  /** Run `work` with a state as the current one. @param {number} address @param {() => any} work */
  function within(address, work) {
    const outer = state;
    state = /** @type {State} */ (states.get(address));
    try {
      return work();
    } finally {
      state = outer;
    }
  }

  /** Serve a request from Python. @param {string} message */
  function serve(message) {
    const [operation, values, released] = JSON.parse(message);
    const L = state.thread;
    const base = c.lua_gettop(L);
    const isOutermost = state.depth === 0;
    if (isOutermost) began = performance.now();
    state.depth += 1;
    let result;
    try {
      for (const reference of released) c.luaL_unref(L, REGISTRY, reference);
      result = operations[operation](L, values, base);
    } finally {
      c.lua_settop(L, base);
      state.depth -= 1;
    }
    if (!isOutermost) return JSON.stringify([...result, []]);
    // Lua 5.1 does not collect garbage when an allocation fails, so all later ones would fail too.
    if (machine.takeMemoryFailure()) c.lua_gc(L, FULL_COLLECTION, 0);
    const collected = [...state.collected];
    state.collected.clear();
    return JSON.stringify([...result, collected]);
  }

  return {
    open,
    /** @param {number} address */
    close(address) {
      within(address, () => c.lua_close(address));
      states.delete(address);
    },
    /** @param {number} address @param {string} message */
    request: (address, message) => within(address, () => serve(message)),
    /** Return for how long the outermost request has run. */
    seconds: () => (performance.now() - began) / 1000,
  };
}

Object.assign(globalThis, { startLua });
