// The bridge to Lua's interpreter, with this file in the place of lua.py.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { fresh, PACKAGES, web } from "./modules.mjs";

await fresh("lua.js");

/** @type {(operation: string, values: any[]) => unknown[]} */
let python = () => [true, []];
const lua = web.startLua(readFileSync(new URL("wasmoon-lua5.1/dist/liblua5.1.wasm", PACKAGES)),
  (/** @type {string} */ message) => JSON.stringify(Reflect.apply(python, null, JSON.parse(message))));
const state = lua.open();
/** @type {(operation: string, values: unknown[], released?: number[]) => [boolean, any[], number[]]} */
const ask = (operation, values, released = []) => JSON.parse(lua.request(state, JSON.stringify([operation, values, released])));
/** @type {(source: string, ...given: unknown[]) => [boolean, any[], number[]]} */
const call = (source, ...given) => ask("call", [ask("compile", [source])[1][0], ...given]);
const valuesOf = (/** @type {string} */ expression) => call(`return ${expression}`)[1];

test("values come back as they were sent", () => {
  const values = [null, true, false, 0, -1.5, "", "\0\xff", "ab".repeat(4096), "x".repeat(4097), ["number", "inf"], ["number", "-inf"], ["python", 0]];
  assert.deepEqual(call("return ...", ...values).slice(0, 2), [true, values]);
  assert.deepEqual(call("local a, b = ... return type(a), b > 2^1023", false, ["number", "inf"])[1], ["boolean", true]);
  assert.throws(() => ask("call", Array(10_000).fill(1)), /stack overflow/);
});

test("errors are reported, and leave the state usable", () => {
  assert.deepEqual([ask("compile", ["return ("])[0], call("error('no', 0)").slice(0, 2)], [false, [false, ["no"]]]);
  assert.match(call("return os.time()")[1][0], /which a browser lacks/);
  assert.deepEqual(call("return string.rep('x', 2^24):len()")[1], [2 ** 24]);
});

test("tables can be made, changed, listed and released", () => {
  const [table] = ask("table", ["a", "b"])[1];
  for (const key of [null, ["number", "nan"], ["number", "-nan"]]) assert.deepEqual(ask("set", [table, key, 1]).slice(0, 2), [false, ["invalid table index"]]);
  assert.deepEqual([ask("set", [table, "anan", 3])[0], ask("get", [table, 2])[1], ask("items", [table])[1]], [true, ["b"], [1, "a", 2, "b", "anan", 3]]);
  assert.equal(ask("set", [table, ["number", "inf"], 1])[0], true);
  assert.deepEqual(ask("table", [], [table[1]])[1], [table]);
});

test("string.format prints integers as a 64-bit C library does", () => {
  for (const [format, number, text] of [
    ["%d", "2^31", "2147483648"], ["%d", "7.9", "7"], ["%i", "-2^40", "-1099511627776"], ["%d", "2^63", "-9223372036854775808"],
    ["%u", "2^63", "9223372036854775808"], ["%u", "2^64", "0"], ["%u", "-2^64", "9223372036854775808"], ["%x", "-1", "ffffffffffffffff"],
    ["%#X", "2^32 + 10", "0X10000000A"], ["%#x", "2^64", "0"], ["%o", "2^33", "100000000000"], ["%#o", "2^33", "0100000000000"],
    ["%#.13o", "2^33", "0100000000000"], ["%#u", "2^32", "4294967296"], ["%+d", "2^32", "+4294967296"], ["% d", "2^32", " 4294967296"],
    ["%+u", "2^32", "4294967296"], ["%5d", "-5", "   -5"], ["%05d", "-5", "-0005"], ["%-05d", "-5", "-5   "], ["%05.2d", "-5", "  -05"],
    ["%%%d", "2^32", "%4294967296"], ["%.1f", "-2.5", "-2.5"], ["%s %d", "'a', 2^32", "a 4294967296"], ["%.0d", "0", ""], ["%.0d", "-0.5", ""],
  ]) assert.deepEqual(valuesOf(`string.format("${format}", ${number})`), [text], `${format} ${number}`);
  for (const given of ["{}", "'%d'", "'%d', {}"]) assert.match(valuesOf(`string.format(${given})`)[0], /bad argument/);
});

test("tonumber reads other bases as a 64-bit C library does", () => {
  for (const [given, number] of [
    ["'-1.5'", -1.5], ["'1.5', 10", 1.5], ["' 0xffffffffff ', 16", 2 ** 40 - 1], ["'0x', 36", 33], ["'-1', 2", 2 ** 64], ["'10000000000000000', 16", 2 ** 64], ["'9', 8", null],
  ]) assert.deepEqual(valuesOf(`tonumber(${given})`), [number], String(given));
});

test("Lua calls Python's objects, which may call back or fail", () => {
  python = (operation, [[, id], ...given]) => [true, [`${operation} ${id} ${given}`.trim(), ...valuesOf("1 + 1")]];
  const source = "local f = ... return f(1), tostring(f), coroutine.wrap(function() return python.as_function(f)(2, 3) end)()";
  assert.deepEqual(call(source, ["python", 5])[1], ["call 5 1", "text 5", "call 5 2,3", 2]);
  python = () => [false, ["refused"]];
  assert.deepEqual(call("return pcall(...)", ["python", 5])[1], [false, "refused"]);
  python = () => { throw new Error("broken"); };
  assert.deepEqual(call("return pcall(...)", ["python", 5])[1], [false, "broken"]);
});

test("an object is one value in Lua, and is reported once when Lua no longer holds it", () => {
  call("collectgarbage()");
  assert.deepEqual(call("local a, b = ... kept = a return a == b, getmetatable(a)", ["python", 8], ["python", 8], ["python", 9])[1], [true, false]);
  python = () => [true, ask("table", [])[2]];
  assert.deepEqual(call("collectgarbage() return kept()").slice(1), [[], [9]]);
  assert.deepEqual([call("kept = nil collectgarbage()")[2], call("collectgarbage()")[2]], [[8], []]);
});

test("the clock runs from the start of the outermost request", (context) => {
  let now = 1000;
  context.mock.method(performance, "now", () => now);
  python = () => {
    now = 3000;
    ask("table", []);
    return [true, [lua.seconds()]];
  };
  assert.deepEqual(call("return (...)()", ["python", 1])[1], [2]);
});

test("closing a state doesn't call Python from a finalizer", (context) => {
  const spy = context.mock.fn(() => [true, []]);
  python = spy;
  call("local f = ... last = newproxy(true) getmetatable(last).__gc = function() f() end", ["python", 1]);
  lua.close(state);
  assert.equal(spy.mock.callCount(), 0);
});
