// ---- Finding, showing, colours, keys.
byId("search").addEventListener("input", (event) => {
  const word = event.target.value.trim().toLowerCase();
  showOperators();
  panes.forEach((pane) => {
    const { operators, cards } = pane.side;
    const fits = (it) => it.call.toLowerCase().includes(word) || cards[it.card].title.toLowerCase().includes(word);
    pane.marks.found = new Set(word ? operators.flatMap((it, id) => (fits(it) ? id : [])) : []);
    changed(pane, first(pane.marks.found));
  });
});
byId("search").addEventListener("keydown", (event) => {
  const pane = panes.find((it) => !it.section.hidden && it.marks.found.size);
  if (event.key !== "Enter" || !pane) return;
  // Again and again: from one to the next.
  const found = [...pane.marks.found], at = picked && picked.pane === pane ? found.indexOf(picked.id) : -1, next = found[(at + 1) % found.length];
  pick(pane, next);
});
function show(what) {
  panes.forEach((pane) => (pane.section.hidden = what !== "both" && what !== pane.side.name));
  byId("panes").dataset.show = what;
  byId("machines").hidden = what !== "machines";
  ["fit", "all"].forEach((id) => (byId(id).disabled = what === "machines"));
  document.querySelectorAll("#shown button").forEach((it) => it.setAttribute("aria-pressed", String(it.dataset.show === what)));
  each(fit);
  if (picked) pick(picked.pane, picked.id);
}
/** Leaves the diagram of machines, for an action that concerns operators. */
const showOperators = () => byId("panes").dataset.show === "machines" && show("both");
const step = (by) => {
  showOperators();
  move(by);
};
const each = (what) => panes.forEach((pane) => !pane.section.hidden && what(pane));
byId("shown").addEventListener("click", (event) => event.target.dataset.show && show(event.target.dataset.show));
byId("fit").addEventListener("click", () => each(fit));
byId("all").addEventListener("click", () => each(overview));
const dark = matchMedia("(prefers-color-scheme: dark)"), isDark = () => document.documentElement.dataset.theme === "dark";
const paint = (isDark) => {
  document.documentElement.dataset.theme = isDark ? "dark" : "light";
  each((pane) => pane.view && drawMap(pane));
};
dark.addEventListener("change", (event) => paint(event.matches));
byId("theme").addEventListener("click", () => paint(!isDark()));
const KEYS = [["Tab", "next graph, button, plan or slider"], ["↑ ↓", "go to an operator's input or consumer"], ["← →", "go to its neighbors"],
  ["[ ]", "previous or next step of the certificate"], ["/", "search; Enter goes to the next match"], ["m 1 2 3", "machines, both, program, plan"],
  ["+ − 0 o", "zoom in, zoom out, reset, show everything"], ["t", "light or dark"], ["Esc", "clear the selection"], ["wheel, drag", "pan; Ctrl + wheel zooms"]];
byId("keys").innerHTML = `<table>${KEYS.map(([key, what]) => `<tr><td><kbd>${key}</kbd></td><td>${what}</td></tr>`).join("")}</table>
  <form method="dialog"><button>close</button></form>`;
byId("help").addEventListener("click", () => byId("keys").showModal());
const zoomAll = (factor) => each((pane) => zoom(pane, factor));
const ACTIONS = {
  "[": () => step(-1), "]": () => step(1), "m": () => show("machines"), "/": () => byId("search").focus(), "1": () => show("both"), "2": () => show("program"),
  "3": () => show("plan"), "0": () => each(fit), "o": () => each(overview), "+": () => zoomAll(0.8), "=": () => zoomAll(0.8), "-": () => zoomAll(1.25),
  "t": () => paint(!isDark()), "?": () => byId("keys").showModal(), "Escape": () => pick(null),
};
document.addEventListener("keydown", (event) => {
  if (event.ctrlKey || event.metaKey || event.altKey || byId("keys").open) return;
  const isTyping = event.target === byId("search");
  if (isTyping && event.key === "Escape") event.target.blur();
  const action = isTyping ? null : ACTIONS[event.key];
  if (action) {
    event.preventDefault();
    action();
  }
});
addEventListener("resize", () => each((pane) => {
  if (!pane.view || !pane.svg.clientWidth) return;
  pane.view.h = pane.view.w * (pane.svg.clientHeight / pane.svg.clientWidth);
  look(pane);
}));

// ---- The figures above, and the beginning.
const { before, after } = data.report, both = (name, words) => (before[name] === after[name] ? words(after[name]) : `${words(before[name])} → ${words(after[name])}`);
document.querySelector("h1").textContent = data.report.program;
const throughput = `${both("throughput_per_s", perS)} (${data.report.gain.toFixed(2)}×)`;
const figures = [["predicted throughput", throughput], ["median latency", both("latency_ns_p50", time)], ["network", both("network_bytes_per_s", (it) => (it == null ? "–" : bytes(it) + "/s"))],
  ["bottleneck", both("bottleneck", String)], ["price", after.price_per_hour == null ? null : both("price_per_hour", (it) => `$${digits(it, 2)}/h`)], ["on", data.report.target]];
byId("figures").innerHTML = figures.filter(([, words]) => words).map(([name, words]) => `<div><dt>${name}</dt><dd>${escaped(words)}</dd></div>`).join("");
paint(dark.matches);
drawFront();
goTo(last);
byId("machines").src = `data:image/svg+xml,${encodeURIComponent(data.machines)}`;
// The page opens on the topmost operator that the plan moves, or else on the first rewrite. A plan without changes opens on its machines.
const top = (id) => source.places[plan.side.operators[id].twin][1];
const [moved] = plan.side.operators.flatMap((it, id) => (it.rate > 0 && isMoved(id) ? id : [])).sort((a, b) => top(a) - top(b));
const rewritten = data.steps.find((it) => !it.places)?.source[0];
if (moved != null) pick(plan, moved);
else if (rewritten != null) pick(source, rewritten);
show(picked ? "both" : "machines");
document.documentElement.dataset.ready = String(Math.round(performance.now()));
