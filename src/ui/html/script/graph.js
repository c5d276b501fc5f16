// ---- Graphs. Only what is in view has elements, so that a thousand operators open like ten. What is shown follows from the
// data, the view, and the marks: whoever changes marks calls `changed`, whoever moves the view `look`.
const ROW = 16, TITLE = 18;
/** Pixels per unit of the layout from which on operators can be read; below it cards have titles only. */
const READABLE = 0.55;
/** How much more than the view is drawn on each side of it, so that moving a little costs nothing. */
const BEYOND = 0.25;
const MARKS = ["picked", "near", "twin", "found", "now"];
const heaviest = Math.max(...data.sides.flatMap((side) => side.operators.map((it) => it.cpu_ns)), 1);
const thickness = (rate) => Math.min(6, Math.max(0.7, 1.3 + 0.45 * Math.log2(Math.max(rate, 1e-6)))).toFixed(1);

const panes = data.sides.map((side, index) => {
  const section = document.createElement("section");
  section.className = "pane";
  section.dataset.side = side.name;
  const figures = index ? data.report.after : data.report.before;
  const gain = index && data.report.gain >= 1.005 ? ` <b class="good">${data.report.gain.toFixed(2)}×</b>` : "";
  const heads = side.lanes.map((lane) => {
    const load = lane.load == null ? "" : `<i class="${lane.load > 0.95 ? "hot" : ""}" style="width:${Math.max(1, lane.load * 100)}%"></i>`;
    const words = lane.load == null ? lane.what : `${lane.what}, ${Math.round(lane.load * 100)} % load`;
    return `<div title="${escaped(`${lane.name}: ${words}`)}"><b>${escaped(lane.name)}</b><span>${escaped(words)}</span>${load}</div>`;
  });
  section.innerHTML = `<h2>${index ? "plan" : "program as written"}<span>predicted: ${perS(figures.throughput_per_s)} on ${many(figures.machines, "machine")}${gain}</span></h2>
    <div class="graph"><div class="heads">${heads.join("")}</div>
    <svg tabindex="0" role="application" aria-label="the ${side.name}: arrow keys move between operators"></svg><canvas hidden></canvas></div>`;
  byId("panes").append(section);
  const [svg, map] = ["svg", "canvas"].map((name) => section.querySelector(name));
  const [inputs, readers, places] = [0, 1, 2].map(() => side.operators.map(() => []));
  side.edges.forEach((edge) => {
    inputs[edge.to].push(edge.from);
    readers[edge.from].push(edge.to);
    const [a, b] = [edge.from, edge.to].map((id) => side.cards[side.operators[id].card].box);
    const [x, y] = [0, 1].map((axis) => Math.min(a[axis], b[axis]) - 90);
    edge.box = [x, y, Math.max(a[0] + a[2], b[0] + b[2]) + 90 - x, Math.max(a[1] + a[3], b[1] + b[3]) + 90 - y];
  });
  side.cards.forEach(({ operators, box: [x, y, w] }) => operators.forEach((id, line) => (places[id] = [x + 2, y + TITLE + line * ROW, w - 4, ROW])));
  const marks = Object.fromEntries(MARKS.map((name) => [name, new Set()]));
  return { side, index, section, svg, map, heads: [...section.querySelector(".heads").children], inputs, readers, places, marks, view: null, drawn: null };
});

// A graph that is wider gets more of the window.
const widths = data.sides.map((side) => Math.sqrt(side.width)), share = Math.min(0.6, Math.max(0.4, widths[0] / (widths[0] + widths[1])));
byId("panes").style.setProperty("--share", share.toFixed(3));

const scaleOf = (pane) => pane.svg.clientWidth / pane.view.w;
const box = (name, [x, y, w, h], more = "") => `<rect class="${name}" x="${x}" y="${y}" width="${w}" height="${h}" ${more}/>`;

/** Marks have changed: draws anew, with the operator `seen` in view where there is one. */
function changed(pane, seen) {
  pane.drawn = null;
  if (!pane.view) return;
  if (seen == null) look(pane);
  else reveal(pane, seen);
}
/** Draws what is in and around the view. */
function draw(pane) {
  const { side, index, marks, view } = pane, scale = scaleOf(pane), isReadable = scale >= READABLE;
  const drawn = { x: view.x - BEYOND * view.w, y: view.y - BEYOND * view.h, w: view.w * (1 + 2 * BEYOND), h: view.h * (1 + 2 * BEYOND), scale };
  const isIn = ([x, y, w, h]) => x < drawn.x + drawn.w && x + w > drawn.x && y < drawn.y + drawn.h && y + h > drawn.y;
  const isLater = (id) => index === 1 && placedAt[id] > shownStep;
  const picked = first(marks.picked);
  const out = [`<defs><marker id="tip${index}" viewBox="0 0 8 8" refX="7" refY="4" markerUnits="userSpaceOnUse" markerWidth="9" ` +
    `markerHeight="9" orient="auto"><path d="M0 0L8 4L0 8z" fill="context-stroke"/></marker></defs>`];
  side.lanes.forEach((lane) => out.push(box("lane", lane.box, 'rx="8"')));
  side.edges.forEach((edge, at) => {
    if (!edge.path || !isIn(edge.box)) return;
    const isNear = edge.from === picked || edge.to === picked, is = [[edge.away, "away"], [edge.rate === 0, "idle"], [isNear, "near"], [isLater(edge.from) || isLater(edge.to), "later"]];
    const names = is.flatMap(([is, name]) => (is ? name : [])).join(" ");
    out.push(`<path class="edge ${names}" data-edge="${at}" d="${edge.path}" stroke-width="${thickness(edge.rate)}" ${isReadable ? `marker-end="url(#tip${index})"` : ""}/>`);
  });
  const name = (id) => MARKS.filter((mark) => marks[mark].has(id)).join(" ") + (isLater(id) ? " later" : "");
  side.cards.forEach((card, at) => isIn(card.box) && out.push(isReadable ? near(pane, card, name) : far(pane, card, at, name, scale)));
  pane.svg.classList.toggle("picking", picked != null);
  pane.svg.innerHTML = out.join("");
  pane.drawn = drawn;
}

/** A card with its operators. */
function near({ side }, card, name) {
  const [x, y] = card.box, isIdle = card.operators.every((id) => side.operators[id].rate === 0);
  const rows = card.operators.map((id, line) => {
    const { call, cpu_ns: cpu } = side.operators[id], top = y + TITLE + line * ROW, part = Math.max(2, (cpu / heaviest) * (ROW - 4));
    return box(`row ${name(id)}`, [x + 2, top, card.box[2] - 4, ROW], `data-op="${id}" rx="3"`) +
      (cpu > 0 ? box("heat", [x + 3, top + (ROW - part) / 2, 3, part]) : "") +
      `<text class="${name(id)}" x="${x + 10}" y="${top + 12}">${escaped(short(call, 36))}</text>`;
  });
  return box(isIdle ? "card idle" : "card", card.box, 'rx="5"') + `<text class="title" x="${x + 10}" y="${y + 14}">${escaped(short(card.title, 36))}</text>` + rows.join("");
}

/** A card from afar: its title as large as it can be, its colour the work in it. */
function far({ side }, card, at, name, scale) {
  const [x, y, w, h] = card.box, size = Math.min(11.5 / scale, h * 0.5, 30), heat = card.operators.reduce((sum, id) => sum + side.operators[id].cpu_ns, 0) / heaviest;
  const names = [...new Set(card.operators.flatMap((id) => name(id).split(" ")))].join(" ");
  const title = size * scale < 5 ? "" : `<text class="title" style="font-size:${size.toFixed(1)}px" x="${x + 6}" y="${y + h / 2 + size * 0.35}">${escaped(short(card.title, Math.floor((w - 10) / size / 0.61)))}</text>`;
  return box("card", card.box, 'rx="5"') + box(`row far ${names}`, card.box, `rx="5" data-card="${at}" data-op="${card.operators[0]}"`) +
    (heat > 0.02 ? box("heat", [x, y, w, h], `rx="5" style="opacity:${Math.min(0.6, heat * 0.5).toFixed(2)}"`) : "") + title;
}

/** Shows the part that is in view; names of locations stay at the top. */
function look(pane) {
  const { view, drawn, side } = pane, { x, y, w, h } = view, scale = scaleOf(pane);
  pane.svg.setAttribute("viewBox", `${x} ${y} ${w} ${h}`);
  const isThere = drawn && x >= drawn.x && y >= drawn.y && x + w <= drawn.x + drawn.w && y + h <= drawn.y + drawn.h;
  if (!isThere || (scale !== drawn.scale && Math.min(scale, drawn.scale) < READABLE)) draw(pane);
  side.lanes.forEach(({ box: [left, top, width] }, at) => {
    const head = pane.heads[at];
    head.style.transform = `translate(${(left - x) * scale}px, ${Math.max(0, (top - y) * scale)}px)`;
    head.style.width = width * scale + "px";
    head.className = 40 * scale < 34 ? "small" : "";
  });
  drawMap(pane);
}

/** All of a graph that is much larger than its window, small, in a corner: where work is, and where one is. */
function drawMap(pane) {
  const { map: canvas, side, view } = pane;
  canvas.hidden = side.width * side.height < 2 * view.w * view.h;
  if (canvas.hidden) return;
  const small = Math.min(200 / side.width, 170 / side.height), [w, h] = [side.width * small, side.height * small];
  const ratio = devicePixelRatio || 1, style = getComputedStyle(document.documentElement);
  [canvas.width, canvas.height] = [w * ratio, h * ratio];
  [canvas.style.width, canvas.style.height] = [w + "px", h + "px"];
  const pen = canvas.getContext("2d"), colour = (name) => style.getPropertyValue(name);
  pen.scale((w * ratio) / side.width, (h * ratio) / side.height);
  const hot = colour("--hot"), cold = colour("--edge");
  side.cards.forEach((card) => {
    const heat = Math.max(...card.operators.map((id) => side.operators[id].cpu_ns)) / heaviest;
    pen.fillStyle = heat > 0.25 ? hot : cold;
    pen.globalAlpha = Math.min(1, 0.45 + heat);
    pen.fillRect(...card.box);
  });
  pen.globalAlpha = 0.25;
  pen.fillStyle = colour("--title");
  pen.fillRect(view.x, view.y, view.w, view.h);
}

// ---- Moving: by wheel, by hand, by the small map, by keys.
/** As it is seen first: all of its width where that can be read, else as large as one reads with ease. */
function fit(pane) {
  const { clientWidth: w, clientHeight: h } = pane.svg, { width } = pane.side;
  if (!w || !h) return;
  const scale = w / width < 0.66 ? 0.85 : Math.min(1.3, w / width);
  pane.view = { x: Math.min(0, (width - w / scale) / 2), y: 0, w: w / scale, h: h / scale };
  look(pane);
}
/** All of it, however small. */
function overview(pane) {
  const { clientWidth: w, clientHeight: h } = pane.svg, { width, height } = pane.side;
  if (!w || !h) return;
  const scale = Math.min(1.3, w / width, h / height);
  pane.view = { x: (width - w / scale) / 2, y: (height - h / scale) / 2, w: w / scale, h: h / scale };
  look(pane);
}
function zoom(pane, factor, atX, atY) {
  const { view, side } = pane, wide = Math.min(Math.max(view.w * factor, 120), Math.max(side.width, side.height) * 3 + 400), real = wide / view.w;
  view.x += (atX ?? view.w / 2) * (1 - real);
  view.y += (atY ?? view.h / 2) * (1 - real);
  view.w *= real;
  view.h *= real;
  look(pane);
}
/** Moves to an operator that is not in view, never beyond the graph. */
function reveal(pane, id) {
  const { view, side } = pane, [x, y, w, h] = pane.places[id], heads = 40 / scaleOf(pane);
  const moved = (start, size, from, to, whole) =>
    (from >= start && to <= start + size ? start : Math.max(0, Math.min(whole - size, (from + to - size) / 2)));
  view.x = moved(view.x, view.w, x, x + w, side.width);
  view.y = moved(view.y, view.h, y - heads, y + h, side.height);
  look(pane);
}
panes.forEach((pane) => {
  const { svg, map } = pane;
  svg.addEventListener("wheel", (event) => {
    event.preventDefault();
    const frame = svg.getBoundingClientRect(), unit = pane.view.w / svg.clientWidth;
    if (event.ctrlKey || event.metaKey) {
      zoom(pane, Math.exp(event.deltaY * 0.004), (event.clientX - frame.left) * unit, (event.clientY - frame.top) * unit);
    } else {
      pane.view.x += (event.shiftKey ? event.deltaY : event.deltaX) * unit;
      pane.view.y += (event.shiftKey ? 0 : event.deltaY) * unit;
      look(pane);
    }
  }, { passive: false });
  let grip = null;
  svg.addEventListener("pointerdown", (event) => (grip = { x: event.clientX, y: event.clientY, from: { ...pane.view }, moved: false }));
  svg.addEventListener("pointermove", (event) => {
    if (!grip) return;
    const unit = pane.view.w / svg.clientWidth, dx = event.clientX - grip.x, dy = event.clientY - grip.y;
    if (!grip.moved && Math.hypot(dx, dy) > 4) {
      grip.moved = true;
      svg.setPointerCapture(event.pointerId);
    }
    if (grip.moved) {
      pane.view.x = grip.from.x - dx * unit;
      pane.view.y = grip.from.y - dy * unit;
      look(pane);
    }
  });
  svg.addEventListener("pointerup", (event) => {
    const dragged = grip && grip.moved;
    grip = null;
    if (dragged) return;
    const row = event.target.closest(".row");
    // A card seen from afar comes near.
    if (row && row.dataset.card) zoom(pane, scaleOf(pane) / 0.9, ...centred(pane, +row.dataset.op));
    pick(row ? pane : null, row ? +row.dataset.op : null);
  });
  const jump = (event) => {
    if (!event.buttons) return;
    const frame = map.getBoundingClientRect();
    pane.view.x = ((event.clientX - frame.left) / frame.width) * pane.side.width - pane.view.w / 2;
    pane.view.y = ((event.clientY - frame.top) / frame.height) * pane.side.height - pane.view.h / 2;
    look(pane);
  };
  map.addEventListener("pointerdown", jump);
  map.addEventListener("pointermove", jump);
});
/** Where an operator is within the view. */
function centred({ places, view }, id) {
  const [x, y, w, h] = places[id];
  return [x + w / 2 - view.x, y + h / 2 - view.y];
}
