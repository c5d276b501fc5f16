#!/usr/bin/env python3
"""Measures programs against their plans, and rewrites the table in benches/REPORT.md and its two charts.

It needs a checkout without changes, a suki-opt that is built from it, and two idle cores for about two hours. With the names of some
rows, it measures only those and keeps the others. The report of each run stays in target/report/COMMIT, so a second call repeats only
the runs that have no valid result yet. The exit code is 1 while there is such a run. Only the first run of a row plans and compiles; the
others measure its kept executables.
"""

import argparse
import json
import re
import shutil
import statistics
import subprocess
import sys
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parent.parent
REPORT = ROOT / "benches/REPORT.md"
CHART = ROOT / "benches/gains.svg"
# The latency over throughput of one row, from its first run.
PLOT, PLOTTED = ROOT / "book/src/latency.svg", "multipaxos"
PROGRAMS = ["examples/*.ir", "examples/consensus/single_log.ir", "benches/services/*.ir", "benches/unseen/*.ir"]
# The rows that are measured in five separate runs of `bench`. The others have one.
PROTOCOLS = [
    "multipaxos", "multipaxos, 4 cores", "multipaxos, 600 clients", "multipaxos, unbatched", "paxos", "single_log", "store", "two_pc"
]
# The name, the gain with its range, and the prediction in a line of the table.
FIGURES = re.compile(r"\| `([^`]+)` \|.*\| ([\d.]+) \[([\d.]+)\.\.([\d.]+)\][^|]*\| ([\d.]+) \(")


@dataclass
class Row:
    """A program, the flags with which it is measured, and the valid results of `bench`."""

    name: str
    file: Path
    flags: list[str]
    cells: list[Any] = field(default_factory=list)

    def runs(self) -> int:
        return 5 if self.name in PROTOCOLS else 1


def output(*words: str | Path) -> str:
    return subprocess.run(words, cwd=ROOT, stdout=subprocess.PIPE, text=True, check=True).stdout


def is_predicted_to_gain(suki_opt: str, file: Path) -> bool:
    return bool(json.loads(output(suki_opt, "plan", file, "--message-format", "json"))["gain"] > 1.005)


def list_rows(suki_opt: str, work: Path) -> list[Row]:
    files = [file for pattern in PROGRAMS for file in ROOT.glob(pattern)]
    rows = [Row(file.stem, file, []) for file in files if is_predicted_to_gain(suki_opt, file)]
    return rows + [
        Row("multipaxos, 600 clients", ROOT / "examples/multipaxos.ir", ["--clients", "600", "--warm-up", "2"]),
        Row("multipaxos, 4 cores", ROOT / "examples/multipaxos.ir", ["--target", "gcp-n2-standard-4", "--max-machines", "8"]),
        Row("multipaxos, unbatched", ROOT / "examples/multipaxos.ir", ["--flush", "each"]),
        Row("multipaxos, fused", ROOT / "examples/multipaxos.ir", ["--colocate", "proposers,acceptors,learners", "--max-machines", "3"]),
        Row("paxos, without root", ROOT / "examples/paxos.ir", ["--slow-cpu"]),
        Row("primary_backup, 4 machines", ROOT / "examples/primary_backup.ir", ["--max-machines", "4"]),
        Row("store, deployed", ROOT / "examples/store.ir", ["--data", str(work / "data"), "--tls", "--http"]),
    ]


def build_flags(row: Row, kept: Path) -> list[str | Path]:
    """Returns the flags that keep the executables of a row's first valid run, or that reuse them."""
    if row.cells:
        return ["--baseline", kept / "source", "--plan", kept / "plan-{budget}-{flush}".format_map(row.cells[0])]
    plot: list[str | Path] = ["--plot", kept / PLOT.name] if row.name == PLOTTED else []
    return ["--keep", kept, *plot] if row.runs() > 1 else []


def measure(suki_opt: str, row: Row, work: Path) -> None:
    """Adds the next run to a row, unless it is invalid."""
    result = work / f"{row.name}.{len(row.cells)}.json"
    if not result.exists():
        seconds = ["--seconds", "4"] if row.file.stem == "store" else []
        try:
            flags = [*row.flags, *seconds, "--message-format", "json"]
            result.write_text(output(suki_opt, "bench", row.file, *flags, *build_flags(row, work / row.name)))
        except subprocess.CalledProcessError:
            return
    row.cells.append(json.loads(result.read_text())["cells"][0])


def table_line(row: Row, commit: str) -> str:
    """Formats the medians of a row's runs. The range is that of their gains, or that of the pairs of a single run."""
    if not row.cells:
        return f"| `{row.name}` | | | no valid measurement | | 0 | `{commit}` |"
    first, gains = row.cells[0], [cell["ratio"]["median"] for cell in row.cells]
    low, high = (min(gains), max(gains)) if len(gains) > 1 else (first["ratio"]["min"], first["ratio"]["max"])
    gain, predicted = statistics.median(gains), first["predicted_ratio"]
    rates = [
        f"{statistics.median(cell[f'{side}_per_s'] for cell in row.cells):,.0f} ({first[side]['machines']})"
        for side in ("source", "optimised")
    ]
    remark = ", not verified" if any(cell["undecided"] for cell in row.cells) else ""
    remark += ", overloaded" if any(cell[side]["overloaded"] for cell in row.cells for side in ("source", "optimised")) else ""
    return (
        f"| `{row.name}` | {rates[0]} | {rates[1]} | {gain:.2f} [{low:.2f}..{high:.2f}]{remark} "
        f"| {predicted:.2f} ({(predicted / gain - 1) * 100:+.0f} %) | {len(gains)} | `{commit}` |"
    )


def table(lines: list[str]) -> str:
    head = [
        "| program | as written (machines) | plan (machines) | gain | predicted | runs | commit |",
        "| --- | ---: | ---: | --- | ---: | ---: | --- |",
    ]
    return "\n".join(head + lines)


def chart(lines: list[str]) -> str:
    """Draws a bar for each measured gain in the lines of the table, a line for its range, and a circle for the prediction."""
    found = [match for line in lines if (match := FIGURES.match(line))]
    rows = sorted(((match[1], [float(figure) for figure in match.groups()[1:]]) for match in found), key=lambda row: -row[1][0])
    largest = int(max(max(figures) for _, figures in rows)) + 1
    bottom = 40 + 22 * len(rows)

    def x(gain: float) -> str:
        return f"{190 + 490 * gain / largest:.1f}"

    shapes = ['<text x="190" y="20">Gain in throughput: measured (bar, with its range) and predicted (circle)</text>']
    for gain in [1, *range(2, largest + 1, 2)]:
        shapes.append(f'<path d="M{x(gain)} 32V{bottom}" stroke="#ddd"/>')
        shapes.append(f'<text x="{x(gain)}" y="{bottom + 16}" text-anchor="middle">{gain}x</text>')
    for index, (name, (median, low, high, predicted)) in enumerate(rows):
        y = 48 + 22 * index
        shapes += [
            f'<text x="182" y="{y + 4}" text-anchor="end">{name}</text>',
            f'<path d="M{x(0)} {y}H{x(median)}" stroke="#7aa6d6" stroke-width="14"/>',
            f'<path d="M{x(low)} {y}H{x(high)}" stroke="#123" stroke-width="2"/>',
            f'<circle cx="{x(predicted)}" cy="{y}" r="4" fill="#fff" stroke="#c4501b" stroke-width="2"/>',
        ]
    head = f'<svg xmlns="http://www.w3.org/2000/svg" width="700" height="{bottom + 26}" font-family="sans-serif" font-size="13">'
    return "\n".join([head, '<rect width="100%" height="100%" fill="#fff"/>', *shapes, "</svg>\n"])


def write(new_lines: dict[str, str], names: list[str]) -> None:
    """Replaces lines of the table, removes those that are not among `names`, and draws the chart again."""
    before, start, rest = REPORT.read_text().partition("<!-- generated -->\n")
    end = rest.index("\n<!-- end of generated -->")
    by_name = {line.split("`")[1]: line for line in rest[:end].splitlines() if line.startswith("| `")} | new_lines
    lines = [by_name[name] for name in sorted(by_name) if name in names]
    REPORT.write_text(before + start + table(lines) + rest[end:])
    CHART.write_text(chart(lines))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--suki-opt", default="suki-opt", help="the compiler, built from this checkout")
    parser.add_argument("--runs", type=int, default=5, help="the most runs of a row; a later call can add the others")
    parser.add_argument("names", nargs="*", help="the rows to measure; the default is all")
    arguments = parser.parse_args()
    suki_opt = arguments.suki_opt
    if output("git", "status", "--porcelain", "--", ".", *(f":!{file.relative_to(ROOT)}" for file in (REPORT, CHART, PLOT))):
        parser.error("the checkout has changes: commit them, because the report names the commit that it measures")
    commit = output("git", "rev-parse", "--short=8", "HEAD").strip()
    work = ROOT / "target/report" / commit
    work.mkdir(parents=True, exist_ok=True)
    rows = list_rows(suki_opt, work)
    names = [row.name for row in rows]
    if unknown := set(arguments.names) - set(names):
        parser.error(f"unknown rows {sorted(unknown)}: choose among {sorted(names)}")
    rows = [row for row in rows if row.name in (arguments.names or names)]
    # The runs of different rows alternate, so that a slow phase of the machine affects all of them.
    for run in range(arguments.runs):
        for row in (row for row in rows if run < row.runs()):
            measure(suki_opt, row, work)
            print(table_line(row, commit), flush=True)
    if any(row.cells for row in rows):
        write({row.name: table_line(row, commit) for row in rows}, names)
    if any(row.cells and row.name == PLOTTED for row in rows):
        shutil.copy(work / PLOTTED / PLOT.name, PLOT)
    return int(any(len(row.cells) < min(row.runs(), arguments.runs) for row in rows))


if __name__ == "__main__":
    sys.exit(main())
