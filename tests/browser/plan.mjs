// Uses the page of `--emit html` as a person would, in a real browser: clicks, hovers, moves the slider, goes by keys.
//
//     node tests/browser/plan.mjs CHROMIUM PAGE.html [FOLDER FOR SCREENSHOTS]
//
// Ends with 1 when something does not do what it should. How long it takes to open and to react is printed, not judged.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { open, start } from "./chromium.mjs";

/** Elements of a page, whatever its program: more would take long to lay out. */
const ELEMENTS_MAX = 4_000;

const [chromium, file, folder] = process.argv.slice(2);
const url = pathToFileURL(resolve(file)).href;
const browser = start(chromium);
try {
  for (const scheme of ["light", "dark"]) {
    const page = await open(browser, url, { width: 1440, height: 900, scheme });
    await use(page, scheme);
    assert.deepEqual(page.complaints, [], "the page complains of nothing");
    assert.deepEqual(page.requests.filter((it) => it !== url && !it.startsWith("data:")), [], "nothing is fetched");
  }
  console.log("1 passed, 0 failed");
} finally {
  await browser.close();
}

async function use(page, scheme) {
  const { evaluate, click, hover, key } = page;
  const openCpuMs = await page.cpuMs();
  const picture = async (name) => folder && writeFileSync(resolve(folder, `${name}-${scheme}.png`), await page.screenshot());
  const text = (selector) => evaluate(`document.querySelector(${JSON.stringify(selector)}).textContent`);
  const count = (selector) => evaluate(`document.querySelectorAll(${JSON.stringify(selector)}).length`);
  const ready = Number(await evaluate("document.documentElement.dataset.ready"));
  assert.ok(ready > 0, "the script came to its end");
  assert.equal(await evaluate("document.documentElement.dataset.theme"), scheme);

  // The page opens on the first change, with its source line: a moved operator if the plan has helpers, or else a rewritten one.
  const data = "JSON.parse(document.getElementById('data').textContent)";
  const hasHelpers = await evaluate(`${data}.report.locations.some((it) => it.kind !== "source")`);
  assert.equal(await count(`.pane[data-side=${hasHelpers ? "plan" : "program"}] .row.picked`), 1);
  assert.match(await text("#detail .source"), /\.ir:\d+  \S/);
  assert.equal((await text("#detail")).includes("moved from"), hasHelpers);
  await picture("change");
  await key("Escape");

  // It shows all machines, and says that the gain is a prediction.
  await key("m", "m");
  const isWhole = await evaluate(`(() => { const image = document.getElementById("machines"), { bottom, right, height } = image.getBoundingClientRect();
    return image.naturalWidth > 0 && height > 600 && bottom <= innerHeight && right <= innerWidth; })()`);
  assert.ok(isWhole, "the diagram of machines fills the window");
  assert.match(await text("#figures"), /predicted throughput.*\d×/);
  await picture("machines");
  await click("#shown [data-show=both]");

  // Both graphs are there, with figures; however many operators there are, few elements are.
  const [operators, cards] = await evaluate(`["operators", "cards"].map((what) => ${data}.sides.map((side) => side[what].length))`);
  assert.match(await text(".pane[data-side=plan] h2"), /plan.*predicted.*\/s on \d+ machine/);
  const elements = await count("*");
  assert.ok(elements < ELEMENTS_MAX, `${elements} elements`);
  await picture("open");

  // From afar all cards are there.
  await key("o", "o");
  assert.equal(await count(".pane .card"), cards[0] + cards[1]);
  await picture("all");
  await key("0", "0");

  // A hover tells, a click picks, and shows the twin on the other side.
  const seen = await evaluate(`(() => {
    const inView = ({ left, right, top, bottom }) => left > 0 && right < innerWidth && top > 200 && bottom < innerHeight - 100;
    const rows = Array.from(document.querySelectorAll('.pane[data-side="plan"] .row'));
    // Streams within a card are not drawn.
    const ends = new Set(${data}.sides[1].edges.flatMap((edge) => (edge.path ? [edge.from, edge.to] : [])));
    return rows.find((row) => inView(row.getBoundingClientRect()) && !row.textContent.includes("input") && ends.has(Number(row.dataset.op))).dataset.op; })()`);
  const row = `.pane[data-side="plan"] .row[data-op="${seen}"]`;
  await hover(row);
  assert.equal(await evaluate("document.getElementById('tip').hidden"), false);
  assert.match(await text("#tip"), /type.*rate.*cost.*rule/s);
  await click(row);
  assert.equal(await count(".row.picked"), 1);
  assert.match(await text("#detail"), /rule.*statement.*because/s);
  assert.ok((await count(".edge.near")) > 0, "its streams are shown");
  await picture("picked");

  // Arrow keys go on from there, Escape lets go.
  await evaluate(`document.querySelector('.pane[data-side="plan"] svg').focus()`);
  const picked = () => evaluate("document.querySelector('.row.picked')?.dataset.op ?? null");
  const before = await picked();
  await key("ArrowUp");
  const above = await picked();
  assert.notEqual(above, before);
  await key("ArrowDown");
  assert.notEqual(await picked(), above);
  assert.equal(await count(".row.picked"), 1);
  await key("Escape");
  assert.equal(await count(".row.picked"), 0);

  // The slider replays the certificate: at 0 nothing is placed, at the end everything.
  const steps = Number(await evaluate("document.getElementById('slider').max"));
  const slide = (step) => evaluate(`(() => { const slider = document.getElementById("slider"); slider.value = ${step};
    slider.dispatchEvent(new Event("input", { bubbles: true })); })()`);
  assert.equal(await count(".row.later"), 0);
  await slide(0);
  assert.ok((await count(".row.later")) > 0);
  assert.equal(await count(".pane[data-side=plan] .row:not(.later)"), 0);
  await evaluate("document.getElementById('slider').focus()");
  await key("ArrowRight");
  assert.equal(await evaluate("document.getElementById('slider').value"), "1");
  await slide(Math.floor(steps / 2));
  assert.ok((await count(".row.now")) > 0, "the step's operators are marked");
  await picture("half");
  await click("#forth");
  assert.equal(Number(await evaluate("document.getElementById('slider').value")), Math.floor(steps / 2) + 1);
  await slide(steps);
  assert.equal(await count(".row.later"), 0);

  // The front: each point says which plan it is.
  if (await evaluate("!document.getElementById('front').hidden")) {
    assert.match(await text("#front figcaption"), /this plan/);
    await click("#front circle");
    assert.match(await text("#front figcaption"), /machines?: .*\/s.*bottleneck/);
    await picture("front");
  }

  // Finding, one side alone, the other colours, the list of keys.
  await evaluate("document.activeElement.blur()");
  await key("/", "/");
  assert.equal(await evaluate("document.activeElement.id"), "search");
  for (const letter of "input") await key(letter, letter);
  assert.ok((await count(".row.found")) > 0);
  await key("Escape");
  await key("3", "3");
  assert.deepEqual(await evaluate("Array.from(document.querySelectorAll('.pane')).map((it) => it.hidden)"), [true, false]);
  await picture("plan");
  await key("1", "1");
  await key("t", "t");
  assert.notEqual(await evaluate("document.documentElement.dataset.theme"), scheme);
  await key("t", "t");
  await key("?", "?");
  assert.equal(await evaluate("document.getElementById('keys').open"), true);
  await evaluate("document.getElementById('keys').close()");

  // How long a reader waits, up to the frame that shows it.
  const frame = "new Promise((done) => requestAnimationFrame(() => setTimeout(done)))";
  const took = async (what) => {
    const cpuMs = await page.cpuMs();
    const ms = await evaluate(`(async () => { const from = performance.now(); ${what}; await ${frame}; return performance.now() - from; })()`);
    return [ms, (await page.cpuMs()) - cpuMs];
  };
  const zero = `document.getElementById("slider").value = 0; document.getElementById("slider").dispatchEvent(new Event("input"))`;
  const down = `document.dispatchEvent(new KeyboardEvent("keydown", { key: "]" }))`;
  const arrow = `document.querySelector(".pane svg").dispatchEvent(new KeyboardEvent("keydown", { key: "ArrowDown", bubbles: true }))`;
  const figures = { open: [ready, openCpuMs], "slider to 0": await took(zero), "step on": await took(down), "next operator": await took(arrow) };
  const words = Object.entries(figures).map(([name, [ms, cpuMs]]) => `${name} ${Math.round(ms)} ms (${Math.round(cpuMs)} CPU)`);
  console.log(`${scheme}: ${operators.join(" and ")} operators, ${elements} elements; ${words.join(", ")}`);
}
