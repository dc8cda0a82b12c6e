// The book's own script, on every page: draws the charts that the page carries as data, with
// plotly.js, in the colors of the chosen theme, and keeps the outcome of an
// experiment covered until the reader has made a prediction.

const HERE = document.currentScript.src;
const PLOTLY = new URL(`../${window.redislabEdition.root}assets/plotly.min.js`, HERE).href;

function colors() {
  const style = getComputedStyle(document.documentElement);
  const read = (name) => style.getPropertyValue(name).trim();
  return { ink: read("--lab-ink"), grid: read("--lab-grid"), paper: read("--pst-color-background") };
}

// The parts of a layout that follow the theme. Axes are found by name: xaxis, yaxis2, ...
function themed(layout) {
  const { ink, grid, paper } = colors();
  const changes = {
    paper_bgcolor: "rgba(0,0,0,0)",
    plot_bgcolor: "rgba(0,0,0,0)",
    "font.color": ink,
    "legend.bgcolor": "rgba(0,0,0,0)",
    "modebar.bgcolor": "rgba(0,0,0,0)",
    "modebar.color": ink,
    "modebar.activecolor": ink,
    "hoverlabel.bgcolor": paper,
    "hoverlabel.font.color": ink,
  };
  const axes = Object.keys(layout).filter((name) => /^[xy]axis\d*$/.test(name));
  for (const axis of new Set([...axes, "xaxis", "yaxis"])) {
    changes[`${axis}.gridcolor`] = grid;
    changes[`${axis}.zerolinecolor`] = grid;
    changes[`${axis}.linecolor`] = grid;
  }
  return changes;
}

// A layout that has these parts from the start, so that a chart need not be drawn again for them.
function dressed(layout) {
  const look = structuredClone(layout);
  for (const [path, color] of Object.entries(themed(layout))) {
    const names = path.split(".");
    const last = names.pop();
    names.reduce((part, name) => (part[name] ??= {}), look)[last] = color;
  }
  return look;
}

// On a phone: the title breaks into lines, the legend goes below the plot with a line for each curve,
// the margins shrink, and a finger scrolls the page. The box grows by what the legend takes.
const LETTERS_A_LINE = 34;
const LEGEND_LINE = 21; // px
// Chinese has no spaces. A line may end between its characters, unless that would separate one from its punctuation.
const BETWEEN_CHARACTERS = /(?<=[\p{Script=Han}、。，：；？！）”])(?=[\p{Script=Han}（“])/u;

function broken(text) {
  const { columns } = window.redislabI18n;
  const lines = [""];
  for (const word of text.split(" ")) {
    for (const [at, piece] of word.split(BETWEEN_CHARACTERS).entries()) {
      if (lines.at(-1) && columns(lines.at(-1) + piece) >= LETTERS_A_LINE) lines.push("");
      lines[lines.length - 1] += (lines.at(-1) && !at ? " " : "") + piece;
    }
  }
  return lines;
}

function narrow(layout, data, box) {
  if (window.innerWidth >= 600) return {};
  const named = data.filter((trace) => trace.name && trace.showlegend !== false);
  const legend = named.length > 1 ? named.length * LEGEND_LINE : 0;
  const title = broken(layout.title?.text ?? "");
  // Bars have words on their axis; plotly's own margin for them and a legend below cannot be had both.
  const hasWords = layout.yaxis?.automargin || data.some((trace) => typeof trace.y?.[0] === "string");
  const words = hasWords ? layout.yaxis?.ticktext ?? data.flatMap((trace) => trace.y) : [];
  const longest = Math.max(...words.flatMap((word) => String(word).split("<br>")).map(window.redislabI18n.columns), 0);
  box.style.height = `${parseInt(box.style.height, 10) + legend}px`;
  return {
    dragmode: false,
    title: { ...layout.title, text: title.join("<br>"), font: { size: 14 }, x: 0, xref: "container" },
    legend: { orientation: "h", entrywidth: 1, entrywidthmode: "fraction", x: 0, xref: "container",
              xanchor: "left", y: 0, yref: "container", yanchor: "bottom" },
    yaxis: { ...layout.yaxis, automargin: false },
    margin: { l: words.length ? 12 + 7 * longest : 62, r: layout.yaxis2 ? 54 : 12,
              t: 24 + 20 * title.length, b: 52 + legend },
  };
}

// plotly.js looks its own texts up by their English. Its numbers keep the format of the outputs beside them.
function plotlyLocale() {
  const { tr, trNoop } = window.redislabI18n;
  const { language } = window.redislabEdition;
  if (language === "en") return {};
  const texts = [
    trNoop("Download plot as a PNG"), trNoop("Reset axes"), trNoop("Double-click to zoom back out"),
    trNoop("Double-click on legend to isolate one trace"),
  ];
  return { locale: language, locales: { [language]: { dictionary: Object.fromEntries(texts.map((text) => [text, tr(text)])) } } };
}

// The labs come with a build of plotly.js that has only these traces, and a quarter of the size.
const BASIC_TRACES = ["scatter", "bar", "pie"];
const plotlyBuilds = new Map();

async function loadPlotly(data) {
  const labs = window.redislabLabs;
  const basic = data.every(({ type = "scatter" }) => BASIC_TRACES.includes(type)) && (await labs.whatThereIs())?.plotly;
  const src = basic ? new URL(basic, labs.address).href : PLOTLY;
  if (!plotlyBuilds.has(src)) {
    plotlyBuilds.set(src, new Promise((resolve, reject) => {
      const onerror = () => {
        plotlyBuilds.delete(src);
        reject(new Error(`cannot load ${src}`));
      };
      document.head.append(Object.assign(document.createElement("script"), { src, onload: () => resolve(window.Plotly), onerror }));
    }));
  }
  return plotlyBuilds.get(src);
}

// Gives a box its final height and the chart's description, and returns the function that draws the chart.
function prepareChart(box) {
  const { data, layout } = JSON.parse(box.querySelector("script").textContent);
  // As high as the box is by then: a height that is given would leave the legend no room of its own.
  const look = { ...layout, ...narrow(layout, data, box), autosize: true, width: undefined, height: undefined };
  const note = Object.assign(document.createElement("div"), { className: "lab-chart-note", textContent: box.getAttribute("aria-label") });
  box.append(note);

  async function plotWith(Plotly) {
    const plot = document.createElement("div");
    plot.style.height = "100%";
    note.replaceWith(plot);
    await Plotly.newPlot(plot, data, dressed(look), {
      responsive: true,
      displaylogo: false,
      displayModeBar: window.innerWidth >= 600, // on a phone the buttons would lie on the title
      modeBarButtons: [["toImage", "resetScale2d"]],
      ...plotlyLocale(),
    });
    box.setAttribute("role", "figure"); // an image must not contain the chart's buttons
    box.dataset.drawn = "yes";
    new MutationObserver(() => Plotly.relayout(plot, themed(plot.layout)))
      .observe(document.documentElement, { attributeFilter: ["data-theme"] });
  }
  let drawn;
  return () => loadPlotly(data).then((Plotly) => (drawn ??= plotWith(Plotly)));
}

const chartDrawers = new WeakMap();
const undrawnCharts = () => [...document.querySelectorAll(".lab-chart:not([data-drawn])")];

function drawerOf(box) {
  if (!chartDrawers.has(box)) chartDrawers.set(box, prepareChart(box));
  return chartDrawers.get(box);
}

function drawCharts() {
  return Promise.all(undrawnCharts().map((box) => drawerOf(box)()));
}

// plotly.js outweighs the rest of a page, so it loads when a chart is a screen away, or is to be printed.
function drawChartsWhenNeeded() {
  const watcher = new IntersectionObserver((entries) => {
    if (entries.some((entry) => entry.isIntersecting)) drawCharts();
  }, { rootMargin: "100% 0px" });
  for (const box of undrawnCharts()) {
    drawerOf(box);
    watcher.observe(box);
  }
  const printWithCharts = (event) => {
    if (!undrawnCharts().length) return;
    event.preventDefault();
    event.stopPropagation();
    drawCharts().finally(() => window.print());
  };
  document.querySelector(".btn-download-pdf-button")?.addEventListener("click", printWithCharts, { capture: true });
  window.addEventListener("keydown", (event) => {
    if (event.key === "p" && (event.ctrlKey || event.metaKey)) printWithCharts(event);
  });
  // The browser's own menu can't be made to wait, so its first printout has the descriptions instead.
  window.addEventListener("beforeprint", drawCharts);
}

// ---- predictions -----------------------------------------------------------------------------

// The build tags the cell that asks, and the cells whose outputs would give the answer away. They
// are covered from here, so that a page whose scripts do not run hides nothing.
function coverOutcomes() {
  let coverUntilAnswered = () => {};
  for (const cell of document.querySelectorAll(".cell.tag_asks, .cell.tag_waits")) {
    if (cell.classList.contains("tag_asks")) coverUntilAnswered = coversFor(cell);
    else cell.querySelectorAll(":scope > .cell_output").forEach(coverUntilAnswered);
  }
}

// The question of a cell that asks one, also before its form is drawn.
function questionOf(cell) {
  const data = [...cell.querySelectorAll("script[type='application/json']")]
    .find((one) => one.textContent.includes('"kind":"predict"'));
  return data ? JSON.parse(data.textContent).meta.question : cell.querySelector(".rl-question")?.textContent;
}

// Returns what covers an output until the question of this cell is answered, or given up. It covers
// nothing if that was done at an earlier visit (progress.js).
function coversFor(asking) {
  const question = questionOf(asking);
  const done = [window.redislabAnswers, window.redislabShown, window.redislabUncovered];
  const isDone = () => done.some((questions) => questions?.has(question));
  if (isDone()) return () => {};
  const covered = [];
  const uncover = () => {
    for (const output of covered.splice(0)) {
      output.classList.remove("lab-waits");
      output.querySelector(".lab-cover").remove();
    }
  };
  const heard = ({ detail }) => {
    if (detail === question) uncover();
  };
  document.addEventListener("redislab:answer", heard);
  document.addEventListener("redislab:shown", heard);
  document.addEventListener("redislab:stored", () => { if (isDone()) uncover(); });
  return (output) => {
    const { tr } = window.redislabI18n;
    const cover = document.createElement("div");
    cover.className = "lab-cover";
    // Even a figure's title can give the answer away, so all figures have the same cover.
    const textContent = output.closest(".tag_figure") ? tr("A figure appears here after your prediction.") : tr("This result appears after your prediction.");
    cover.append(
      Object.assign(document.createElement("p"), { textContent }),
      Object.assign(document.createElement("button"), { type: "button", textContent: tr("Uncover") }),
    );
    cover.querySelector("button").addEventListener("click", (event) => {
      uncover();
      document.dispatchEvent(new CustomEvent("redislab:uncovered", { detail: question }));
      if (event.detail > 0) return; // a mouse click needs no focus, nor its outline
      output.tabIndex = -1; // the button is gone: a keyboard goes on from here
      output.focus();
    });
    output.classList.add("lab-waits");
    output.append(cover);
    covered.push(output);
  };
}

// On a phone the columns of a wide table that matter would be out of sight. So each row of a table of
// the text becomes a block, with the name of the column before each cell. Its roles say that it still is
// a table, which a browser forgets with such a layout. This runs again whenever more of the page has arrived.
function stackWideTables() {
  if (window.innerWidth >= 600) return;
  for (const table of document.querySelectorAll(".bd-article table.table:not(.lab-matrix)")) {
    if (!table.matches(".lab-stacked") && table.scrollWidth <= table.clientWidth + 1) continue;
    const names = [...table.querySelectorAll("thead :is(th, td)")].map((cell) => cell.textContent.trim());
    table.classList.toggle("lab-stacked", true);
    table.setAttribute("role", "table");
    for (const cell of table.querySelectorAll("th:not([role]), td:not([role])")) {
      const row = cell.parentElement;
      const at = [...row.cells].indexOf(cell);
      row.setAttribute("role", "row");
      cell.setAttribute("role", cell.tagName === "TH" ? "columnheader" : "cell");
      if (cell.tagName === "TD" && at) cell.dataset.column = window.redislabI18n.tr("{column}:", { column: names[at] ?? "" });
    }
  }
}

// A browser may paint a table long before it has the rest of the page.
const tableWatcher = new MutationObserver(stackWideTables);
tableWatcher.observe(document.documentElement, { childList: true, subtree: true });

document.addEventListener("DOMContentLoaded", () => {
  tableWatcher.disconnect();
  stackWideTables();
  coverOutcomes();
  drawChartsWhenNeeded();
  // The theme's link would open a notebook as text, if the host calls it JSON.
  document.querySelector(".btn-download-source-button")?.setAttribute("download", "");
});
