// How a live lab replaces its recording, and what it does while Python is busy or gone.

import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { all, asked, find, opens, press, python, stage, visit } from "../browser.mjs";
import { settle, web } from "../modules.mjs";

const CONTROLS = `<button class="rl-more-button" aria-expanded="false">Explore</button><button class="rl-play">Play</button>
  <p class="rl-featured"><button>Kill</button></p><button class="twin">Twin</button><button class="twin">Twin</button>
  <div class="rl-cli"><form><select aria-label="Node"><option>a</option><option>b</option></select>
  <input type="text" aria-label="Command"><input type="checkbox" aria-label="Follow"></form></div>`;

/** @type {(options?: object, prepare?: (labs: any) => unknown) => Promise<any>} */
async function takeOver(options = {}, prepare = () => {}) {
  const labs = await visit(`<main>${CONTROLS}<a class="lab-alive-note" href="#">Note</a><button id="menu">Crash</button></main><input id="outside">`);
  stage.html = CONTROLS;
  await prepare(labs);
  const lab = { labs, said: "", isLong: false, outcome: "" };
  /** @type {(said: string, options?: any) => unknown} */
  const say = (said, { mayTakeLong = false } = {}) => Object.assign(lab, { said, isLong: mayTakeLong });
  labs.takeOver({ element: find("main"), recording: {}, time: 3, commands: [], say, ...options })
    .then(() => { lab.outcome = "live"; }, (/** @type {Error} */ { message }) => { lab.outcome = message; });
  return lab;
}
const opened = () => opens(asked("open").at(-1));
const tell = (/** @type {object} */ news) => python.send({ view: asked("open")[0].view, ...news });
const poll = () => { mock.timers.tick(100); return settle(); };
const sentTypes = () => asked("tell").map(({ message }) => message.type);

test("the recording stays until the lab runs, and comes back on request", async () => {
  const lab = await takeOver();
  assert.deepEqual([lab.said, asked("open")[0].time], ["Starting the lab …", 3]);
  for (const [loaded, said] of [[2, "Loading the lab: 66%"], [3, "Starting the lab …"]]) {
    await python.send({ type: "loading", loaded, total: 3 });
    assert.deepEqual([lab.said, find("main").hidden], [said, false]);
  }
  await opened();
  await tell({ type: "view", message: { type: "frames" } });
  await tell({ type: "failed", text: "No." });
  const [{ heard, calls, model }] = stage.views;
  assert.deepEqual([lab.outcome, lab.said, find("main").hidden, calls, model.get("live")], ["live", "", true, [], true]);
  assert.deepEqual(heard, [{ type: "controls", controls: ["kill"] }, { type: "frames" }, { type: "failure", text: "No." }]);
  await press("Back to the recording");
  assert.deepEqual([find("main").hidden, all(".lab-living").length, asked("close").length, web.document.activeElement.textContent], [false, 0, 1, "Play"]);
});

test("a failure leaves the recording, and the next request starts Python again", async () => {
  let lab = await takeOver();
  await tell({ type: "failed", text: "Bad recording." });
  assert.deepEqual([lab.outcome, python.workers[0].isEnded], ["Bad recording", false]);
  for (const [message, outcome] of [["", "the worker does not start"], ["syntax", "syntax"]]) {
    lab = await takeOver();
    for (const listener of python.workers[0].listeners.error) listener({ message });
    await settle();
    assert.deepEqual([lab.outcome, lab.said], [outcome, "Starting the lab …"]);
  }
  lab = await takeOver();
  await opened();
  lab.labs.stop("Out of memory.");
  lab.labs.stop("Again.");
  assert.deepEqual([lab.said, lab.isLong, find("main").hidden], ["The lab has ended: Out of memory. The recording stays.", true, false]);
  lab.labs.prepare();
  assert.deepEqual(python.workers.map(({ isEnded }) => isEnded), [true, false]);
});

test("the lab waits for a busy reader, and starts again if they have moved on", async () => {
  let [isBusy, time] = [true, 3];
  const lab = await takeOver({ isBusy: () => isBusy, time: () => time });
  await opened();
  assert.deepEqual([lab.said, lab.isLong, find("main").hidden, Boolean(find(".lab-offstage"))], ["The lab is ready.", true, false, true]);
  [isBusy, time] = [false, 5];
  await poll();
  assert.deepEqual([asked("open").map((each) => each.time), asked("close").length, lab.outcome], [[3, 5], 1, ""]);
  isBusy = true;
  await opened();
  lab.labs.stop("gone");
  await poll();
  assert.deepEqual([lab.outcome, all(".lab-offstage").length, asked("open").length, python.workers.length], ["gone", 0, 2, 1]);
});

test("the lab plays on from a playing recording, unless it has commands to do first", async () => {
  for (const [playing, commands, calls] of [[true, [], [["seekTime", 4], ["play"]]], [false, [], []], [true, ["kill"], [["perform", "kill"]]]]) {
    const pause = mock.fn();
    await takeOver({ player: { playing, clock: 4, pause }, commands });
    await opened();
    assert.deepEqual([stage.views[0].calls, pause.mock.callCount()], [calls, 1]);
  }
});

test("the lab gets the speed, the open panel and the prompt of its recording", async () => {
  for (const isOpen of [true, false]) {
    await takeOver();
    find("main").dataset.speed = "2";
    find(".rl-more-button").setAttribute("aria-expanded", String(isOpen));
    find("form").insertAdjacentHTML("afterbegin", '<input type="text" aria-label="Only here">');
    [find("select").value, find("[aria-label=Command]").value, find("[type=checkbox]").checked] = ["b", "GET key", true];
    find("[aria-label=Command]").setSelectionRange(1, 2);
    const click = mock.fn();
    web.document.addEventListener("click", click);
    await opened();
    const [select, line, box] = find(".lab-living form").children;
    assert.deepEqual([select.value, line.value, line.selectionStart, box.checked], ["b", "GET key", 1, true]);
    assert.deepEqual([click.mock.callCount(), stage.views[0].calls], [Number(isOpen), [["setSpeed", 2], ["update"]]]);
  }
});

test("the focus moves to the same control of the lab, or else to a harmless one", async () => {
  for (const [from, to] of [[".twin + .twin", ".twin + .twin"], [".lab-alive-note", ".rl-featured button"], ["#menu", ".rl-play"], ["#outside", ""]]) {
    await takeOver();
    find(from).focus();
    await opened();
    assert.ok(web.document.activeElement === find(to ? `.lab-living ${to}` : from), from);
  }
});

test("the page scrolls to keep a lab in place only if its recording is in the window", async () => {
  for (const [top, bottom, scrolls] of [[-50, 1, [50]], [-50, 0, []], [499, 600, [-499]], [500, 600, []]]) {
    await takeOver();
    const scrollBy = mock.fn();
    Object.assign(web, { scrollBy, innerHeight: 500 });
    find("main").getBoundingClientRect = () => ({ top, bottom });
    await opened();
    assert.deepEqual(scrollBy.mock.calls.map((call) => call.arguments[0].top), scrolls);
  }
});

test("time stands still in a lab that is out of sight", async () => {
  let report = (/** @type {object[]} */ _) => {};
  await takeOver({}, () => {
    web.IntersectionObserver = class {
      constructor(/** @type {typeof report} */ listener) { report = listener; }
      observe() {}
    };
  });
  await opened();
  const { send } = stage.views[0].model;
  send({ type: "step" });
  report([{ isIntersecting: true }, { isIntersecting: false }]);
  for (const type of ["step", "kill"]) send({ type });
  report([{ isIntersecting: false }]);
  assert.deepEqual(sentTypes(), ["step", "kill"]);
  for (let again = 0; again < 2; again += 1) report([{ isIntersecting: true }]);
  assert.deepEqual(sentTypes(), ["step", "kill", "step"]);
});

test("a lab says that it waits for a running cell, until that cell ends", async () => {
  const runCell = (/** @type {any} */ labs) => labs.ask({ do: "run", view: "cells" });
  for (const end of [{ type: "done", view: "cells" }, { type: "failed", view: "cells" }]) {
    const lab = await takeOver({}, runCell);
    assert.deepEqual([lab.said, lab.isLong], ["The lab will start when the running cell has finished.", true]);
    await opened();
    const [{ model, heard }] = stage.views;
    const notes = () => heard.splice(0).filter((/** @type {any} */ { type }) => type === "failure").map((/** @type {any} */ { text }) => text.split(".")[0]);
    for (const type of ["step", "hello", "play", "kill"]) model.send({ type });
    await python.send({ type: "failed", view: "another lab" });
    await python.send({ type: "output", view: "cells" });
    assert.deepEqual(notes(), ["A cell is running", "A cell is running"]);
    await python.send(end);
    assert.deepEqual(notes(), [""]);
    for (const type of ["play", "kill"]) model.send({ type });
    assert.deepEqual(notes(), [""]);
  }
});

test("a cell's lab appears at once, and is disabled when Python ends", async () => {
  const labs = await visit("<main></main>");
  labs.prepare();
  const end = await labs.show(find("main"), "v", { recording: {} });
  assert.deepEqual([find("main").hidden, Boolean(find(".lab-living"))], [true, true]);
  const [{ heard, calls, model }] = stage.views;
  await python.send({ type: "view", view: "v", message: "frames" });
  await python.send({ type: "failed", view: "v", text: "No." });
  await python.send({ type: "done", view: "v" });
  assert.deepEqual([heard.slice(1), calls], [["frames", { type: "failure", text: "No." }], []]);
  labs.stop("gone");
  assert.match(heard.at(-1).text, /This lab has stopped/);
  labs.prepare();
  model.send({ type: "kill" });
  end();
  assert.deepEqual([calls, python.requests], [[["disable"], ["disconnect"]], []]);
});

test("a node keeps the focus although its label has changed", async () => {
  const nodes = (/** @type {string} */ state) => ["a", "b"].map((name) => `<button class="rl-pick" data-name="${name}">${state}</button>`).join("");
  await takeOver();
  find("main").innerHTML = nodes("up");
  stage.html = nodes("down");
  find("[data-name=b]").focus();
  await opened();
  assert.ok(web.document.activeElement === find(".lab-living [data-name=b]"));
});

test("a first command doesn't take the focus from elsewhere on the page", async () => {
  await takeOver({ player: { pause: () => find(".lab-living input").focus() } });
  find("#outside").focus();
  await opened();
  assert.equal(web.document.activeElement.id, "outside");
});
