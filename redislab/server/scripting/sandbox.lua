-- The sandbox that scripts and functions run in, as Redis 7.0 sets it up (src/script_lua.c).
--
-- Runs once in a new interpreter. It gets `host`, a table of values and of functions in Python, and
-- returns what Python calls: compile, run, call, load, decode, where, apart. What Redis takes away (files,
-- the operating system) is taken away, and so is every way from a script into Python. What Redis
-- adds is added: `redis`, `cjson`, `bit`, `struct`, `cmsgpack`.
--
-- Redis marks tables as read only in its own build of Lua. Here such a table is an empty stand-in for
-- its contents, and the functions that would tell the two apart look at the contents.

local host = ...
local as_function = python.as_function
local getinfo, getlocal, gethook, sethook = debug.getinfo, debug.getlocal, debug.gethook, debug.sethook
local setfenv, getfenv, newproxy, loadstring = setfenv, getfenv, newproxy, loadstring
local error, pcall, xpcall, select, tostring, tonumber =
  error, pcall, xpcall, select, tostring, tonumber
local type, next, pairs, rawget, rawset, setmetatable, getmetatable, unpack =
  type, next, pairs, rawget, rawset, setmetatable, getmetatable, unpack
local byte, sub, find, format, gsub = string.byte, string.sub, string.find, string.format, string.gsub
local concat, yielding = table.concat, coroutine
local SANDBOX = getinfo(1, 'S').source

-- Functions in Python become functions of Lua, which can be called and nothing else.
local function closed(library)
  local contents = {}
  for name, value in pairs(library) do
    if type(value) == 'userdata' and host.is_callable(value) then value = as_function(value) end
    contents[name] = value
  end
  return contents
end
local calls = closed(host.calls)

-- -- read-only tables ---------------------------------------------------------------------------

local sealed = setmetatable({}, {__mode = 'k'})

local READ_ONLY = 'Attempt to modify a readonly table'
local function refuse() error(READ_ONLY, 2) end

local function seal(contents, index, shown)
  local stand_in = {}
  sealed[stand_in] = {contents = contents, metatable = shown}
  return setmetatable(stand_in, {__index = index or contents, __newindex = refuse})
end

local function missing(name)
  local kind = type(name)
  if kind ~= 'string' and kind ~= 'number' then
    error('Second argument to luaProtectedTableError must be a string or number', 3)
  end
  error("Script attempted to access nonexistent global variable '" .. name .. "'", 3)
end

-- A table whose missing fields are errors.
local function strict(contents)
  local function index(_, name)
    local value = rawget(contents, name)
    if value == nil then missing(name) end
    return value
  end
  return seal(contents, index, seal({__index = index}))
end

-- -- errors -------------------------------------------------------------------------------------

-- What a function of the host raises arrives as the host's own object. Scripts get what Redis
-- would have raised: a text, or a table with the text in `err`.
local function translated(problem)
  if type(problem) ~= 'userdata' then return problem end
  local is_text, text, counted = calls.problem(problem)
  if is_text then return text end
  return {err = text, ignore_error_stats_update = counted or nil}
end

-- The function that an error came from, past those in C and those of the sandbox.
local function located(problem)
  problem = translated(problem)
  if type(problem) ~= 'table' then problem = {err = 'ERR ' .. tostring(problem)} end
  local level = 2
  local frame = getinfo(level, 'Sl')
  if frame and frame.what == 'C' then
    level = level + 1
    frame = getinfo(level, 'Sl')
  end
  while frame and frame.source == SANDBOX do
    level = level + 1
    frame = getinfo(level, 'Sl')
  end
  if frame then
    rawset(problem, 'source', frame.source)
    rawset(problem, 'line', frame.currentline)
  end
  return problem
end

-- The place that luaL_error puts before its text: of who called the function in Python.
local function where(level)
  local frame = getinfo(level or 3, 'Sl')
  if frame and frame.currentline > 0 then return frame.short_src .. ':' .. frame.currentline .. ': ' end
  return ''
end

-- Functions in C put the place of the call into their errors, and the name by which they were called.
-- For one that the sandbox calls both are added here: `return select(1, settled(pcall(call, ...)))`.
-- Nothing tells where a `return call(...)` stood.
local function settled(fine, ...)
  if fine then return ... end
  local problem = ...
  if type(problem) == 'string' and not find(problem, '^[%w_]+:%d+: ')
    and not find(problem, '^table index') then
    local name = gsub(getinfo(2, 'n').name or '?', '%%', '%%%%')
    problem = where(4) .. gsub(problem, "'%?'", "'" .. name .. "'", 1)
  end
  error(problem, 0)
end

-- -- the time limit -----------------------------------------------------------------------------

local skipped_ticks = 0

-- Once a script is to end, the error is raised at every line, so that no pcall can hold it up.
local function tick(event)
  if getinfo(2, 'S').source == SANDBOX then
    -- At a fixed interval, every tick could fall on the same place of a loop, and be skipped.
    if event == 'count' then
      skipped_ticks = (skipped_ticks + 1) % 997
      sethook(tick, '', host.instructions_per_tick + skipped_ticks ^ 2 % 997)
    end
    return
  end
  local message = calls.tick()
  if message then
    sethook(tick, 'l')
    error({err = message})
  end
end

local function watched(call)
  if type(call) ~= 'function' then return call end
  return function(...)
    sethook(tick, '', host.instructions_per_tick)
    return call(...)
  end
end

-- -- Lua's own functions, changed where they must be ------------------------------------------------

local environment
local base = {}
for _, name in ipairs({
  'assert', 'collectgarbage', 'error', 'gcinfo', 'ipairs', 'rawequal', 'select', 'tonumber',
  'tostring', 'type', '_VERSION',
}) do base[name] = _G[name] end

local as_one = setmetatable({}, {__mode = 'k'})
-- Whether what the function above us returns goes straight into a call of redis.call or pcall: below
-- it on the stack are the arguments so far, and the function that they are for.
local function is_for_redis()
  local place, name, value, taker = 1, getlocal(3, 1)
  while name do
    if type(value) ~= 'string' and type(value) ~= 'number' then
      taker = name == '(*temporary)' and value
    end
    place = place + 1
    name, value = getlocal(3, place)
  end
  return taker == calls.call or taker == calls.pcall
end

-- Lua 5.1 counts what it is to unpack with too few bits. And a function in Python takes some fewer
-- arguments than one in C: so many values for a command go as one, which Python takes apart.
function base.unpack(...)
  local t, first, last = ...
  if type(t) == 'table' then
    local from, to = tonumber(first or 1), tonumber(last or #t)
    local count = from and to and to - from + 1
    if count and count + select('#', ...) > host.unpacked_max then
      return select(1, settled(false, 'too many results to unpack'))
    elseif count and count > host.arguments_max and is_for_redis() then
      local all = {}
      as_one[all] = {t, from, to}
      return all
    elseif count then return unpack(...) end
  end
  return select(1, settled(pcall(unpack, ...)))
end

-- On an error Redis's pcall gives the text alone.
local function caught(fine, ...)
  if fine then return fine, ... end
  local problem = translated((...))
  if type(problem) == 'string' then problem = gsub(problem, '^sandbox:%d+: ', where(4)) end
  if type(problem) ~= 'table' then return fine, problem end
  local text = rawget(problem, 'err')
  if type(text) == 'string' or type(text) == 'number' then return fine, text end
  return fine, problem, text
end
function base.pcall(...)
  if select('#', ...) == 0 then return false, 'attempt to call a boolean value' end
  return caught(pcall(...))
end

function base.xpcall(...)
  local call, handler = ...
  if select('#', ...) < 2 then return select(1, settled(pcall(xpcall, ...))) end
  return xpcall(call, function(problem)
    -- The error that ends a script comes from `tick`, where no further tick could stop a handler.
    if select(2, gethook()) == 'l' then return problem end
    return handler(translated(problem))
  end)
end

function base.setmetatable(...)
  if sealed[...] then error(READ_ONLY, 0) end
  return select(1, settled(pcall(setmetatable, ...)))
end

local of_strings = seal({__index = seal(string)})
function base.getmetatable(...)
  local value = ...
  if type(value) == 'string' then return of_strings end
  if sealed[value] then return sealed[value].metatable end
  return select(1, settled(pcall(getmetatable, ...)))
end

function base.rawset(...)
  if sealed[...] then error(READ_ONLY, 0) end
  return select(1, settled(pcall(rawset, ...)))
end

-- The arguments with the contents of a table that is sealed in its place.
local function opened(...)
  if not sealed[...] then return ... end
  return sealed[...].contents, select(2, ...)
end

function base.rawget(...) return select(1, settled(pcall(rawget, opened(...)))) end
function base.pairs(...) return select(1, settled(pcall(pairs, opened(...)))) end

function base.next(...)
  local t, key = ...
  if type(t) == 'table' then return next(sealed[t] and sealed[t].contents or t, key) end
  return select(1, settled(pcall(next, ...)))
end

-- Chunks of compiled code could do anything, and are not taken.
local function load_text(text, ...)
  if byte(text, 1) == 27 then return nil, 'compiled code is not loaded' end
  local chunk, problem = loadstring(text, ...)
  if chunk then setfenv(chunk, environment) end
  return chunk, problem
end

local is_name = {string = true, number = true}
function base.loadstring(...)
  local text, name = ...
  if is_name[type(text)] and (name == nil or is_name[type(name)]) then
    return load_text(tostring(text), name)
  end
  return select(1, settled(pcall(loadstring, ...)))
end

function base.load(...)
  local reader, name = ...
  if type(reader) ~= 'function' or name ~= nil and not is_name[type(name)] then
    return select(1, settled(pcall(load, ...)))
  end
  local pieces = {}
  while true do
    local piece = reader()
    if piece == nil or piece == '' then break end
    if type(piece) ~= 'string' then return nil, 'reader function must return a string' end
    pieces[#pieces + 1] = piece
  end
  return load_text(concat(pieces), name or '=(load)')
end
-- A coroutine has a hook of its own.
local function resumed(fine, ...)
  if fine then return fine, ... end
  return fine, translated((...))
end
local routines = {
  running = yielding.running, status = yielding.status, yield = yielding.yield,
  create = function(call) return select(1, settled(pcall(yielding.create, watched(call)))) end,
  wrap = function(call) return select(1, settled(pcall(yielding.wrap, watched(call)))) end,
  resume = function(...)
    if type((...)) == 'thread' then return resumed(yielding.resume(...)) end
    return select(1, settled(pcall(yielding.resume, ...)))
  end,
}

local tables = {}
for name, call in pairs(table) do tables[name] = call end
for _, name in ipairs({'insert', 'remove', 'sort', 'setn'}) do
  local call = tables[name]
  tables[name] = function(...)
    if sealed[...] then error(READ_ONLY, 0) end
    return select(1, settled(pcall(call, ...)))
  end
end

-- Changing environments is left to those who ask for the deprecated functions, and never reaches
-- the environment of the sandbox.
if host.deprecated then
  base.newproxy = newproxy
  function base.getfenv(call)
    local found = getfenv(type(call) == 'function' and call or (tonumber(call) or 1) + 1)
    return found == getfenv(0) and environment or found
  end
  function base.setfenv(call, t)
    local target = type(call) == 'function' and call or (tonumber(call) or 1) + 1
    if target == 1 or getfenv(target) == getfenv(0) then
      error("'setfenv' cannot change environment of given object", 2)
    end
    return setfenv(target, t)
  end
end

local numbers = {}
for name, call in pairs(math) do numbers[name] = call end
numbers.random, numbers.randomseed = calls.random, calls.randomseed

-- -- redis --------------------------------------------------------------------------------------

-- An error reply as a table: `-CODE text` keeps its code, other texts get ERR.
local function error_table(text, counted)
  local code = 'ERR'
  if byte(text) == 45 then
    local space = find(text, ' ', 1, true)
    if space then
      code, text = sub(text, 2, space - 1), sub(text, space + 1)
    else
      text = sub(text, 2)
    end
  end
  text = gsub(gsub(text, '^[\r\n]+', ''), '[\r\n]+$', '')
  return {err = code .. ' ' .. text, ignore_error_stats_update = counted}
end

local logging = {
  log = calls.log, LOG_DEBUG = 0, LOG_VERBOSE = 1, LOG_NOTICE = 2, LOG_WARNING = 3,
  REDIS_VERSION = host.version, REDIS_VERSION_NUM = host.version_number,
}
local redis = {
  REPL_NONE = 0, REPL_AOF = 1, REPL_SLAVE = 2, REPL_REPLICA = 2, REPL_ALL = 3,
  call = calls.call, pcall = calls.pcall, sha1hex = calls.sha1hex, setresp = calls.setresp,
  set_repl = calls.set_repl, acl_check_cmd = calls.acl_check_cmd,
}
for name, value in pairs(logging) do redis[name] = value end

function redis.error_reply(...)
  local text = ...
  if select('#', ...) ~= 1 or type(text) ~= 'string' then
    return error_table('wrong number or type of arguments')
  end
  return error_table(byte(text) == 45 and text or '-' .. text)
end

function redis.status_reply(...)
  local text = ...
  if select('#', ...) ~= 1 or type(text) ~= 'string' then
    return error_table('wrong number or type of arguments')
  end
  return {ok = text}
end

if host.is_eval then
  function redis.breakpoint() return false end
  function redis.debug() end
  function redis.replicate_commands() return true end
end

local globals = base
globals.redis = seal(redis)
globals.coroutine = seal(routines)
globals.string, globals.table, globals.math = seal(string), seal(tables), seal(numbers)
for name, library in pairs(host.libraries) do
  local contents = closed(library)
  if name == 'cjson' then
    contents.new = function() return closed(calls.new_json()) end
  end
  globals[name] = seal(contents)
end

-- What is to be had while a library is loaded: `redis`, and of that only what can be used then.
logging.register_function = calls.register_function
local while_loading = {redis = strict(logging)}

if host.is_eval then
  environment = strict(globals)
  globals._G = environment
else
  -- The globals of a library's functions are those of its load, exchanged once it has ended.
  local ordinary, loading = strict(globals), strict(while_loading)
  local current = {__index = ordinary}
  environment = seal({}, function(_, name)
    local value = rawget(sealed[current.__index].contents, name)
    if value == nil then missing(name) end
    return value
  end)
  globals._G = ordinary
  function host.scope(is_loading) current.__index = is_loading and loading or ordinary end
end

-- -- replies ------------------------------------------------------------------------------------

-- A reply as a script sees it: null is false, a status and an error are tables. Returns the value
-- and where the next begins.
local function decode(data, at)
  local kind = byte(data, at)
  local stop = find(data, '\r\n', at, true)
  local head = sub(data, at + 1, stop - 1)
  at = stop + 2
  if kind == 36 then -- $
    local size = tonumber(head)
    if size < 0 then return false, at end
    return sub(data, at, at + size - 1), at + size + 2
  elseif kind == 58 then -- :
    return tonumber(head), at
  elseif kind == 42 then -- *
    local count = tonumber(head)
    if count < 0 then return false, at end
    local items = {}
    for position = 1, count do items[position], at = decode(data, at) end
    return items, at
  elseif kind == 43 then -- +
    return {ok = head}, at
  elseif kind == 45 then -- -
    return error_table('-' .. head, true), at
  elseif kind == 95 then -- _
    return nil, at
  elseif kind == 44 then -- ,
    return {double = tonumber(head)}, at
  elseif kind == 35 then -- #
    return head == 't', at
  elseif kind == 40 then -- (
    return {big_number = head}, at
  elseif kind == 61 then -- =
    local size = tonumber(head)
    local text = {format = sub(data, at, at + 2), string = sub(data, at + 4, at + size - 1)}
    return {verbatim_string = text}, at + size + 2
  elseif kind == 37 then -- %
    local map, key = {}, nil
    for _ = 1, tonumber(head) do
      key, at = decode(data, at)
      map[key], at = decode(data, at)
    end
    return {map = map}, at
  elseif kind == 126 then -- ~
    local set, member = {}, nil
    for _ = 1, tonumber(head) do
      member, at = decode(data, at)
      set[member] = true
    end
    return {set = set}, at
  elseif kind == 124 then -- |: attributes are not shown to scripts
    for _ = 1, 2 * tonumber(head) do
      local _, after = decode(data, at)
      at = after
    end
    return decode(data, at)
  end
  error('a reply that begins with ' .. kind)
end

local null, protocol, script_protocol

local function bulk(text) return '$' .. #text .. '\r\n' .. text .. '\r\n' end

local function aggregate(out, place, count, mark)
  if protocol == 2 then
    mark = '*'
  elseif mark == '%' then
    count = count / 2
  end
  out[place] = mark .. format('%d', count) .. '\r\n'
end

-- What a script returned, as a reply for its caller. `depth` is how much of its stack Redis has used.
local function encode(value, out, depth)
  if depth > host.depth_max then
    calls.count_error('ERR reached lua stack limit', false)
    out[#out + 1] = '-ERR reached lua stack limit\r\n'
    return
  end
  local kind = type(value)
  if kind == 'string' then
    out[#out + 1] = bulk(value)
  elseif kind == 'number' then
    out[#out + 1] = format(':%d\r\n', value)
  elseif kind == 'boolean' then
    if script_protocol == 2 then
      out[#out + 1] = value and ':1\r\n' or null
    elseif protocol == 3 then
      out[#out + 1] = value and '#t\r\n' or '#f\r\n'
    else
      out[#out + 1] = value and ':1\r\n' or ':0\r\n'
    end
  elseif kind ~= 'table' then
    out[#out + 1] = null
  else
    if sealed[value] then value = sealed[value].contents end
    local err, ok, double = rawget(value, 'err'), rawget(value, 'ok'), rawget(value, 'double')
    local number, verbatim = rawget(value, 'big_number'), rawget(value, 'verbatim_string')
    local map, set = rawget(value, 'map'), rawget(value, 'set')
    if type(err) == 'string' then
      calls.count_error(err, rawget(value, 'ignore_error_stats_update') == true)
      out[#out + 1] = '-' .. gsub(gsub(err, '[\r\n]+$', ''), '[\r\n]', ' ') .. '\r\n'
    elseif type(ok) == 'string' then
      out[#out + 1] = '+' .. gsub(ok, '[\r\n]', ' ') .. '\r\n'
    elseif type(double) == 'number' then
      out[#out + 1] = calls.double(double, protocol)
    elseif type(number) == 'string' then
      number = gsub(number, '[\r\n]', ' ')
      out[#out + 1] = protocol == 3 and '(' .. number .. '\r\n' or bulk(number)
    elseif type(verbatim) == 'table' and type(rawget(verbatim, 'format')) == 'string'
      and type(rawget(verbatim, 'string')) == 'string' then
      local text = rawget(verbatim, 'string')
      if protocol == 3 then
        text = sub(rawget(verbatim, 'format') .. '   ', 1, 3) .. ':' .. text
        out[#out + 1] = '=' .. #text .. '\r\n' .. text .. '\r\n'
      else
        out[#out + 1] = bulk(text)
      end
    elseif type(map) == 'table' then
      local place, count = #out + 1, 0
      out[place] = ''
      for key, item in next, map do
        encode(key, out, depth + 4)
        encode(item, out, depth + 3)
        count = count + 2
      end
      aggregate(out, place, count, '%')
    elseif type(set) == 'table' then
      local place, count = #out + 1, 0
      out[place] = ''
      for key in next, set do
        encode(key, out, depth + 3)
        count = count + 1
      end
      aggregate(out, place, count, '~')
    else
      local place, count = #out + 1, 0
      out[place] = ''
      local item = rawget(value, 1)
      while item ~= nil do
        encode(item, out, depth + 1)
        count = count + 1
        item = rawget(value, count + 1)
      end
      aggregate(out, place, count, '*')
    end
  end
end

-- -- what Python calls --------------------------------------------------------------------------

local function compile(text)
  if byte(text, 1) == 27 then return nil, 'compiled code is not loaded' end
  local chunk, problem = loadstring(text, host.chunk_name)
  if not chunk then return nil, problem end
  return setfenv(chunk, environment)
end

-- Returns true and the reply, or false and the error: text, source, line, whether it was counted.
local function finish(resp, fine, value)
  sethook()
  if not fine then
    if type(value) ~= 'table' then value = {err = 'ERR ' .. tostring(value)} end
    local text = rawget(value, 'err')
    return false, type(text) == 'string' and text or 'ERR unknown error', rawget(value, 'source'),
      rawget(value, 'line'), rawget(value, 'ignore_error_stats_update') == true
  end
  protocol, script_protocol = resp, calls.protocol()
  null = resp == 3 and '_\r\n' or '$-1\r\n'
  local out = {}
  encode(value, out, 1)
  return true, concat(out)
end

local function run(chunk, keys, arguments, resp)
  globals.KEYS, globals.ARGV = keys, arguments
  sethook(tick, '', host.instructions_per_tick)
  return finish(resp, xpcall(chunk, located))
end

local function call(callback, keys, arguments, resp)
  sethook(tick, '', host.instructions_per_tick)
  return finish(resp, xpcall(function() return callback(keys, arguments) end, located))
end

-- Run the code of a library; returns nothing, or the text of its error.
local function load(chunk)
  host.scope(true)
  sethook(tick, '', host.instructions_per_tick)
  local fine, problem = pcall(chunk)
  sethook()
  host.scope(false)
  if fine then return nil end
  problem = translated(problem)
  if type(problem) == 'table' then return tostring(rawget(problem, 'err')) end
  return 'ERR ' .. tostring(problem)
end

local function one(data) return (decode(data, 1)) end

-- The table and the range that go as one value, if this is such a value.
local function apart(value) return unpack(as_one[value] or {}) end

python = nil
return compile, run, call, load, one, where, apart
