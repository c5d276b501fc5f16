// ---- What is said of an operator: where the mouse is, and of the one that is picked.
const laneOf = ({ side }, id) => side.lanes[side.cards[side.operators[id].card].lane];
/** Whether an operator of the plan is at another location than in the program. */
function isMoved(id) {
  const { twin } = panes[1].side.operators[id];
  return twin != null && laneOf(panes[0], twin).name !== laneOf(panes[1], id).name;
}
const facts = (pane, id) => {
  const it = pane.side.operators[id], lane = laneOf(pane, id);
  const moved = pane.index && isMoved(id) ? `; moved from ${laneOf(panes[0], it.twin).name}` : "";
  const list = [["at", lane.name + (lane.instances ? `, ${many(lane.instances, "instance")}` : "") + moved], ["type", it.type], ["order", it.order],
    ["rate", `${rate(it.rate)} per unit of workload, ${it.says}`], ["element", bytes(it.bytes) + " encoded"],
    ["cost", `${time(it.cpu_ns)} CPU per unit` + (it.network_bytes ? `, ${bytes(it.network_bytes)} on the network` : "")]];
  if (it.rule) list.push(["rule", it.rule]);
  if (it.spread) list.push(["distribution", it.spread]);
  return list;
};
/** The source line of an operator, or of the one in the program that it stands for. */
function sourceLine(pane, id) {
  const written = pane.index ? pane.side.operators[id].twin : id, [place, text] = data.lines[written] ?? [];
  const words = written == null ? "<span>added by the plan</span>" : place && `<span>${escaped(place)}</span>  ${escaped(text)}`;
  return words ? `<p class="call source">${words}</p>` : "";
}
/** How many of the facts any operator has. */
const OWN = 6;

function hover(pane, event) {
  const tip = byId("tip"), row = event.target.closest(".row"), path = event.target.closest(".edge");
  if (row && row.dataset.card) {
    const card = pane.side.cards[row.dataset.card];
    tip.innerHTML = `<b>${escaped(card.title)}</b>${card.operators.map((id) => `<b class="call">${escaped(short(pane.side.operators[id].call, 80))}</b>`).join("")}`;
  } else if (row) {
    const id = +row.dataset.op, lines = facts(pane, id).map(([name, words]) => `<span>${name}</span> ${escaped(words)}`);
    tip.innerHTML = `<b class="call">${escaped(short(pane.side.operators[id].call, 240))}</b>${sourceLine(pane, id)}${lines.join("<br>")}`;
  } else if (path) {
    const edge = pane.side.edges[path.dataset.edge], it = pane.side.operators[edge.from];
    tip.innerHTML = `${rate(edge.rate)} <span>elements per unit of</span> ${escaped(it.type)}`;
  } else {
    tip.hidden = true;
    return;
  }
  tip.hidden = false;
  const { width, height } = tip.getBoundingClientRect();
  tip.style.left = Math.max(4, Math.min(event.clientX + 14, innerWidth - width - 8)) + "px";
  tip.style.top = (event.clientY + 18 + height > innerHeight ? Math.max(4, event.clientY - height - 12) : event.clientY + 18) + "px";
}

/** Picks an operator, its neighbours, and what it is on the other side; without one nothing is picked. */
let picked = null;
function pick(pane, id) {
  panes.forEach(({ marks }) => ["picked", "near", "twin"].forEach((name) => marks[name].clear()));
  picked = pane ? { pane, id } : null;
  if (pane) {
    const other = panes[1 - pane.index], { twin } = pane.side.operators[id];
    pane.marks.picked.add(id);
    [...pane.inputs[id], ...pane.readers[id]].forEach((near) => near !== id && pane.marks.near.add(near));
    if (twin != null) other.marks.twin.add(twin);
  }
  panes.forEach((it) => changed(it, it === pane ? id : first(it.marks.twin)));
  byId("detail").innerHTML = pane ? detail(pane, id) : hint();
}
function detail(pane, id) {
  const { side } = pane, it = side.operators[id], rule = rules.get(it.rule), known = facts(pane, id), other = panes[1 - pane.index];
  const there = it.twin == null ? [["plan", "no direct counterpart"]] : [["plan", laneOf(other, it.twin).name], ["rule", other.side.operators[it.twin].rule || "–"]];
  const why = rule ? [...known.slice(OWN), ["statement", rule.statement], ["theorem", rule.theorem]] : pane.index === 0 ? there : known.slice(OWN);
  return `<p class="call"><b>${escaped(side.cards[it.card].title)}</b>  ${escaped(it.call)}</p>` + sourceLine(pane, id) +
    terms(known.slice(0, OWN)) + terms(why) + (rule ? terms([["if", rule.condition], ["because", rule.reason]]) : "");
}
const KEY = [["heat", "CPU usage"], ["flow", "element rate"], ["away", "between locations"], ["idle", "idle"]]
  .map(([name, words]) => `<span><i class="key ${name}"></i> ${words}</span>`).join(" ");
function hint() {
  const step = data.steps[shownStep - 1], law = step && shownStep < data.steps.length && rules.get(step.rule);
  if (law) {
    return `<p class="call"><b>${escaped(law.name)}</b>  ${escaped(step.title)}</p>` +
      terms([["effect", step.words], ["statement", law.statement], ["theorem", law.theorem]]) + terms([["if", law.condition], ["because", law.reason]]);
  }
  return terms(done) + `<p class="hint">${KEY}<br>To select an operator, click it, or focus a graph with <kbd>Tab</kbd> and use the arrow keys. The slider replays the
    certificate: it shows which rule placed each operator. <kbd>?</kbd> lists the shortcuts.</p>`;
}
/** What was done all together, and what binds the plan now. */
const done = (() => {
  const words = new Map(data.steps.map((step) => [step.rule, step.words])), uses = new Map();
  data.report.rules.forEach(({ name, times }) => {
    const all = name.startsWith("implement-") ? "implement" : name, [before] = uses.get(all) ?? [0];
    uses.set(all, [before + times, words.get(name) ?? ""]);
  });
  const most = data.report.costliest, list = [...uses].sort(([, [a]], [, [b]]) => a - b).slice(0, 6).map(([name, [times, words]]) => [name, `${digits(times, 0)} × ${words}`]);
  return most ? [...list, ["costliest", `${data.report.after.bottleneck}: ${Math.round(most.share * 100)} % of its CPU is ${short(most.operator, 60)} in ${most.statement}`]] : list;
})();

/** By arrow keys: up to what an operator reads, down to who reads it, sideways to its neighbors. */
function walk(pane, event) {
  const step = { ArrowUp: -1, ArrowDown: 1, ArrowLeft: -1, ArrowRight: 1 }[event.key];
  if (!step || event.altKey || event.ctrlKey || event.metaKey) return;
  event.preventDefault();
  let to = 0;
  if (picked && picked.pane === pane) {
    const { id } = picked;
    if (event.key === "ArrowUp" || event.key === "ArrowDown") {
      const next = step < 0 ? pane.inputs[id] : pane.readers[id];
      if (!next.length) return;
      to = next[0];
    } else {
      // Among those that are read with it, or stand beside it in the text.
      const peers = pane.inputs[id].length ? pane.readers[pane.inputs[id][0]] : [];
      const list = peers.length > 1 ? peers : pane.side.operators.map((_, at) => at);
      to = list[(list.indexOf(id) + step + list.length) % list.length];
    }
  }
  pick(pane, to);
}
panes.forEach((pane) => {
  pane.svg.addEventListener("pointerover", (event) => hover(pane, event));
  pane.svg.addEventListener("pointerout", () => (byId("tip").hidden = true));
  pane.svg.addEventListener("keydown", (event) => walk(pane, event));
});
