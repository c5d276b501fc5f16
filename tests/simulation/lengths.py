#!/usr/bin/env python3
"""Prints the length of the counterexample for each seeded bug, before and after shrinking.

Usage: tests/simulation/lengths.py target/tmp/simulation-bugs/simulation

Any test in `mutants::programs` builds that executable. Each bug runs at the seed that README.md states.
"""

import json
import re
import statistics
import subprocess
import sys
import tomllib
from pathlib import Path

HERE = Path(__file__).parent
PAXOS = ["--survives", "proposers=1", "--survives", "acceptors=1", "--survives", "replicas=1"]
# The flags of `survives` in main.rs, with which the seeds were found.
FLAGS = {
    "paxos": PAXOS,
    "multipaxos": ["--survives", "proposers=1", "--survives", "acceptors=1", "--survives", "learners=1"],
    "settings": PAXOS,
    "locks": PAXOS,
    "paxos.plan": [*PAXOS, "--faults", "crash,delay,drift,partition,pause,reset"],
    "store": ["--survives", "nodes=1"],
    "who_leads": ["--survives", "nodes=1"],
}


def main(simulation: str) -> None:
    rows = re.findall(r"^\| `(.+)` \| (.+) \| \w+ \| (\d+) \|$", (HERE / "README.md").read_text(), re.MULTILINE)
    seeds = {(program, bug): seed for program, bug, seed in rows}
    programs: dict[str, list[str]] = {}
    for mutant in tomllib.loads((HERE / "mutants.toml").read_text())["mutant"]:
        programs.setdefault(Path(mutant["program"]).stem, []).append(mutant["bug"])

    lengths = []
    print(f"{'steps':>7} {'shrunk':>7} {'lines':>7}  bug")
    for index, (program, bugs) in enumerate(programs.items()):
        plan = f"source_{index}" if index else "source"
        for number, bug in enumerate(bugs, start=1):
            flags = ["--plan", plan, "--mutant", str(number), "--level", "elements", *FLAGS.get(program, [])]
            violations = []
            if seed := seeds.get((program, bug)):
                output = subprocess.run([simulation, *flags, "--seed", seed], stdout=subprocess.PIPE, check=False).stdout
                violations = json.loads(output)["violations"]
            row = [*violations[0]["steps"], len(violations[0]["trace"])] if violations else []
            print(*(f"{cell:>7}" for cell in row or "---"), f" {program}: {bug}", flush=True)
            lengths += [row] if row else []
    print(*(f"{statistics.median(column):>7.0f}" for column in zip(*lengths, strict=True)), f" median of {len(lengths)}")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(sys.argv[1])
