#!/usr/bin/env python3
"""Measures programs against their plans, and rewrites the table in benches/REPORT.md and the chart beside it.

It needs a checkout without changes, a suki-opt that is built from it, and two idle cores for about an hour. The report of each
measurement stays in target/report/COMMIT, so a second call measures only the programs that have no valid result yet. The exit code
is 1 while there is such a program.
"""

import argparse
import json
import re
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parent.parent
REPORT = ROOT / "benches/REPORT.md"
CHART = ROOT / "benches/gains.svg"
PROGRAMS = ["examples/*.ir", "examples/consensus/single_log.ir", "benches/services/*.ir"]


@dataclass
class Row:
    """A program, the flags with which it is measured, and the result of `bench` if that is valid."""

    name: str
    file: Path
    flags: list[str]
    cell: Any = None


def output(*words: str | Path) -> str:
    return subprocess.run(words, cwd=ROOT, stdout=subprocess.PIPE, text=True, check=True).stdout


def is_predicted_to_gain(suki_opt: str, file: Path) -> bool:
    return bool(json.loads(output(suki_opt, "plan", file, "--message-format", "json"))["gain"] > 1.005)


def list_rows(suki_opt: str, work: Path) -> list[Row]:
    files = [file for pattern in PROGRAMS for file in ROOT.glob(pattern)]
    rows = [Row(file.stem, file, []) for file in files if is_predicted_to_gain(suki_opt, file)]
    rows.append(Row("store, deployed", ROOT / "examples/store.ir", ["--data", str(work / "data"), "--tls", "--http"]))
    return sorted(rows, key=lambda row: row.name)


def measure(suki_opt: str, row: Row, work: Path) -> None:
    result = work / f"{row.name}.json"
    if not result.exists():
        try:
            result.write_text(output(suki_opt, "bench", row.file, *row.flags, "--message-format", "json"))
        except subprocess.CalledProcessError:
            return
    row.cell = json.loads(result.read_text())["cells"][0]


def table_line(row: Row) -> str:
    cell = row.cell
    if cell is None:
        return f"| `{row.name}` | | | no valid measurement | |"
    gain = "{median:.2f} [{min:.2f}..{max:.2f}]".format(**cell["ratio"]) + (", not verified" if cell["undecided"] else "")
    return (
        f"| `{row.name}` | {cell['source_per_s']:,.0f} ({cell['source']['machines']}) "
        f"| {cell['optimised_per_s']:,.0f} ({cell['optimised']['machines']}) "
        f"| {gain} | {cell['predicted_ratio']:.2f} ({cell['error_percent']:+.0f} %) |"
    )


def table(rows: list[Row], commit: str) -> str:
    processor = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())
    lines = [
        f"Commit `{commit}`, on {processor[1] if processor else 'an unknown processor'}:",
        "",
        "| program | as written (machines) | plan (machines) | gain | predicted |",
        "| --- | ---: | ---: | --- | ---: |",
    ]
    return "\n".join(lines + [table_line(row) for row in rows])


def chart(rows: list[Row]) -> str:
    """Draws a bar for each measured gain, a line for its range, and a circle for the prediction."""
    rows = sorted((row for row in rows if row.cell), key=lambda row: -row.cell["ratio"]["median"])
    largest = int(max(max(row.cell["ratio"]["max"], row.cell["predicted_ratio"]) for row in rows)) + 1
    bottom = 40 + 22 * len(rows)

    def x(gain: float) -> str:
        return f"{150 + 530 * gain / largest:.1f}"

    shapes = ['<text x="150" y="20">Gain in throughput: measured (bar, with its range) and predicted (circle)</text>']
    for gain in [1, *range(2, largest + 1, 2)]:
        shapes.append(f'<path d="M{x(gain)} 32V{bottom}" stroke="#ddd"/>')
        shapes.append(f'<text x="{x(gain)}" y="{bottom + 16}" text-anchor="middle">{gain}x</text>')
    for index, row in enumerate(rows):
        y, ratio = 48 + 22 * index, row.cell["ratio"]
        shapes += [
            f'<text x="142" y="{y + 4}" text-anchor="end">{row.name}</text>',
            f'<path d="M{x(0)} {y}H{x(ratio["median"])}" stroke="#7aa6d6" stroke-width="14"/>',
            f'<path d="M{x(ratio["min"])} {y}H{x(ratio["max"])}" stroke="#123" stroke-width="2"/>',
            f'<circle cx="{x(row.cell["predicted_ratio"])}" cy="{y}" r="4" fill="#fff" stroke="#c4501b" stroke-width="2"/>',
        ]
    head = f'<svg xmlns="http://www.w3.org/2000/svg" width="700" height="{bottom + 26}" font-family="sans-serif" font-size="13">'
    return "\n".join([head, '<rect width="100%" height="100%" fill="#fff"/>', *shapes, "</svg>\n"])


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--suki-opt", default="suki-opt", help="the compiler, built from this checkout")
    suki_opt = parser.parse_args().suki_opt
    if output("git", "status", "--porcelain", "--", ".", f":!{REPORT.relative_to(ROOT)}", f":!{CHART.relative_to(ROOT)}"):
        parser.error("the checkout has changes: commit them, because the report names the commit that it measures")
    commit = output("git", "rev-parse", "--short=8", "HEAD").strip()
    work = ROOT / "target/report" / commit
    work.mkdir(parents=True, exist_ok=True)
    rows = list_rows(suki_opt, work)
    for row in rows:
        measure(suki_opt, row, work)
        print(table_line(row), flush=True)
    if any(row.cell for row in rows):
        before, start, rest = REPORT.read_text().partition("<!-- generated -->\n")
        REPORT.write_text(before + start + table(rows, commit) + rest[rest.index("\n<!-- end of generated -->") :])
        CHART.write_text(chart(rows))
    return int(not all(row.cell for row in rows))


if __name__ == "__main__":
    sys.exit(main())
