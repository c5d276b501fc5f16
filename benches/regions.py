#!/usr/bin/env python3
"""Compares predicted and measured latencies across regions, and prints the table of that name in benches/REPORT.md.

Each protocol is measured as written, in three placements, by one run of `suki-opt bench`. With the names of some protocols, it measures
only those. The exit code is 1 if a prediction misses its tolerance.
"""

import argparse
import json
import re
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parent.parent
VA, CA, OR, IE, JP = "us-east-1", "us-west-1", "us-west-2", "eu-west-1", "ap-northeast-1"
# The regions of the members, and that of the clients.
PLACEMENTS = [([VA, CA, IE], VA), ([IE, VA, CA], VA), ([OR, CA, JP], IE)]
# The number of members of each location.
PROTOCOLS = {
    "raft": {"servers": 3},
    "multipaxos": {"proposers": 2, "acceptors": 3, "learners": 3},
    "two_pc": {"coordinator": 1, "participants": 3},
    "store": {"nodes": 3},
}


def placed(protocol: str, members: list[str], clients: str) -> str:
    text = (ROOT / f"examples/{protocol}.ir").read_text()
    lists = {name: ", ".join(members[:count]) for name, count in PROTOCOLS[protocol].items()} | {"clients": clients}
    for name, regions in lists.items():
        text = re.sub(rf"^(?=(process|cluster|external) {name}\b)", f'#[region("{regions}")] ', text, flags=re.MULTILINE)
    return text


def measure(suki_opt: str, build: str, file: Path) -> Any:
    """Measures a file against itself, and returns the run of its source with delays."""
    flags = ["--target", "aws-five-regions", "--plan", str(file), "--rates", "counted", "--build", build, "--rate", "400", "--share", "0"]
    flags += ["--pairs", "1", "--seconds", "2", "--warm-up", "0.5", "--keep-unsound", "--message-format", "json"]
    report = subprocess.run([suki_opt, "bench", file, *flags], stdout=subprocess.PIPE, text=True, check=True).stdout
    return json.loads(report)["cells"][0]["source"]["distances"]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("protocols", nargs="*", default=list(PROTOCOLS))
    parser.add_argument("--suki-opt", default="suki-opt")
    parser.add_argument("--build", default="release")
    arguments = parser.parse_args()
    print("| program | members | clients | median, ms | p99, ms | bytes |\n| --- | --- | --- | ---: | ---: | ---: |")
    has_missed = False
    with tempfile.TemporaryDirectory() as folder:
        for protocol in arguments.protocols:
            for members, clients in PLACEMENTS:
                file = Path(folder, f"{protocol}.ir")
                file.write_text(placed(protocol, members, clients))
                found = measure(arguments.suki_opt, arguments.build, file)
                run = found["clients"][0]
                times = [(run["latency_ns"][name] / 1e6, run["predicted"][f"latency_ns_{name}"] / 1e6) for name in ("p50", "p99")]
                traffic = (found["bytes_per_request"], found["predicted_bytes_per_request"])
                has_missed |= any(abs(predicted - measured) > max(0.1 * measured, 2) for measured, predicted in times)
                has_missed |= abs(traffic[1] / traffic[0] - 1) > 0.15
                cells = [f"{measured:.0f} ({predicted:.0f})" for measured, predicted in [*times, traffic]]
                print(f"| `{protocol}` | {', '.join(members)} | {clients} | {' | '.join(cells)} |", flush=True)
    return int(has_missed)


if __name__ == "__main__":
    sys.exit(main())
