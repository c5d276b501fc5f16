"""What HiGHS finds for the problems that `cargo bench -p suki-benches --bench placement -- FOLDER` writes.

    pip install highspy
    python3 benches/highs.py FOLDER [SECONDS]

HiGHS gets one thread, and SECONDS for each problem (120). `hottest` is the load of the busiest location, so lower is better.

With 240 seconds on an AMD EPYC, HiGHS 1.16 found the same load as suki-opt for 200 and 1,000 operators (41 and 47). For 10,000
operators it found 471, where suki-opt found 355 in a few seconds, and the lower bound was 353.
"""
import pathlib
import sys
import time

import highspy

folder = pathlib.Path(sys.argv[1])
limit_s = float(sys.argv[2]) if len(sys.argv) > 2 else 120.0
print("operators  hottest  bound  gap  CPU seconds")
for path in sorted(folder.glob("*.lp"), key=lambda path: int(path.stem)):
    solver = highspy.Highs()
    solver.setOptionValue("output_flag", False)
    solver.setOptionValue("threads", 1)
    solver.setOptionValue("time_limit", limit_s)
    solver.readModel(str(path))
    start = time.process_time()
    solver.run()
    took = time.process_time() - start
    info = solver.getInfo()
    print(
        f"{path.stem:>9}  {info.objective_function_value:7.0f}  {info.mip_dual_bound:5.1f}"
        f"  {100 * info.mip_gap:2.0f} %  {took:.2f}",
        flush=True,
    )
