// What a reader takes along of a run: buttons under the player of the kinds that say `scenario: true`.
// On from the slider's time with a new lab, the run as a file and a file as a run, and the run as a
// program. The first and the third want a kernel, and a lab in a simulation.
//
// meta: {scenario: the run as JSON, code: as a program, world}; without a scenario there are no buttons.
// A message {type: "scenario"} has the first two as well.

export default function create({ html }) {
  function download(name, text) {
    const url = URL.createObjectURL(new Blob([text], { type: "application/json" }));
    const link = html("a", { href: url, download: name });
    document.body.append(link); // Firefox follows only what is in the page
    link.click();
    link.remove();
    setTimeout(() => URL.revokeObjectURL(url), 1000);
  }

  // To the clipboard; whether that went well. Pages without TLS have none but by way of a selection.
  async function copy(text) {
    try {
      await navigator.clipboard.writeText(text);
      return true;
    } catch {
      const field = html("textarea", { readonly: true, style: "position: fixed; opacity: 0" });
      field.value = text;
      const before = document.activeElement;
      document.body.append(field);
      field.select();
      const done = document.execCommand("copy");
      field.remove();
      before?.focus?.();
      return done;
    }
  }

  const button = (label, title, onclick) => html("button", { type: "button", title, onclick }, label);

  return {
    mount(player, context) {
      const meta = () => player.recording.meta;
      const said = html("span", { class: "rl-said", role: "status" });
      const say = (text) => { said.textContent = text; };
      const forks = context.live && context.send && meta().world === "sim";

      function fork() {
        say("Playing the run again up to here …");
        context.send({ type: "fork", time: player.zero + player.clock });
      }
      // A live run goes on: what is taken along is the run of this moment, which Python sends.
      let wanted = null;
      function withRun(act) {
        if (!context.live || !context.send) act(meta());
        else {
          wanted = act;
          context.send({ type: "scenario" });
        }
      }
      const save = () => withRun(({ scenario }) => {
        download("scenario.json", scenario);
        say("Saved as scenario.json.");
      });
      const take = () => withRun(async ({ code }) => {
        const lines = code.split("\n").length - 1;
        say(await copy(code) ? `Copied ${lines} lines of Python.` : "This browser does not let the page copy.");
      });
      // The field of a file looks different everywhere: it is hidden, and a button opens it.
      const file = html("input", {
        type: "file", accept: ".json,application/json", hidden: true, tabindex: "-1", "aria-label": "Scenario to import",
        onchange: async () => {
          const [chosen] = file.files;
          if (!chosen) return;
          say("Playing the scenario …");
          context.send({ type: "load", text: await chosen.text() });
          file.value = ""; // so that the same file may be chosen again
        },
      });
      const bar = html(
        "div", { class: "rl-tools", role: "group", "aria-label": "Scenario", hidden: !meta().scenario },
        forks ? button("Fork from here", "Go on from the slider's time with a new lab of the same past", fork) : null,
        button("Export scenario", "Seed and actions of this run, as JSON", save),
        forks ? [button("Import scenario", "Show the run of a file that was exported", () => file.click()), file] : null,
        button("Copy as code", "A Python program that does the same", take),
        said,
      );
      return {
        bar,
        update() { bar.hidden = !meta().scenario; },
        receive(message) {
          if (message.type === "tell") say(message.text);
          if (message.type === "scenario" && message.scenario) wanted?.(message);
        },
      };
    },
  };
}
