"""Keep a Lua script to the keys in its `KEYS`, which are the only ones that get a prefix and a TTL.

The guard catches mistakes. Code that sets out to get around it can.
"""

# `server` is Valkey's name for `redis`. SORT's patterns name keys that GETKEYS doesn't report.
_GUARD_SOURCE = b"""
local redis = (function(real)
    local declared, harmless = {}, {TIME = true, PING = true, ECHO = true}
    for _, key in ipairs(KEYS) do declared[key] = true end
    local function refuse(name, why)
        error(real.error_reply('ERR ' .. name .. ' in a script could reach beyond'
            .. ' `lab.keys_prefix` on attached servers: ' .. why
            .. '. Pass every key in KEYS, or set `lab.keys_prefix = ""` to use real keys'))
    end
    local function check(...)
        local name = string.upper(tostring((...)))
        if harmless[name] then return end
        local keys = real.pcall('COMMAND', 'GETKEYS', ...)
        if #keys == 0 then refuse(name, 'COMMAND GETKEYS says ' .. (keys.err or 'no keys')) end
        local elsewhere = name == 'MOVE' or name == 'MIGRATE'
        for at, word in ipairs(name == 'COPY' and {...} or {}) do
            if at > 3 and string.upper(word) == 'DB' then elsewhere = true end
        end
        if elsewhere then refuse(name, 'it writes to another database') end
        if name == 'SORT' or name == 'SORT_RO' then
            for _, word in ipairs({...}) do
                if string.find(word, '*', 1, true) then keys[#keys + 1] = word end
            end
        end
        for _, key in ipairs(keys) do
            if not declared[key] then refuse(name, key .. ' is not in KEYS') end
        end
    end
    return setmetatable({
        call = function(...) check(...) return real.call(...) end,
        pcall = function(...) check(...) return real.pcall(...) end
    }, {__index = real})
end)(redis);
local server = redis;
"""
# Without line breaks, the script's own lines keep their numbers.
_GUARD = b" ".join(_GUARD_SOURCE.split())


def guarded(script: bytes) -> bytes:
    """Return a script with the guard, which it may have already, after its shebang if any."""
    start = script.find(b"\n") + 1 if script.startswith(b"#!") else 0
    return script[:start] + _GUARD + script[start:].removeprefix(_GUARD)
