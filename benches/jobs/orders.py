"""The query of `orders.ir` in DuckDB, on one thread. Prints its user time, system time and peak KiB, without the time of starting."""
import resource

import duckdb

QUERY = """
COPY (
    SELECT orderkey, sum(round(price * (1 - discount) * 1e4)::BIGINT) / 1e4 AS revenue, orderdate, name
    FROM 'customer.csv' JOIN 'orders.csv' USING (custkey) JOIN 'lineitem.csv' USING (orderkey)
    WHERE segment = 'BUILDING' AND orderdate < '1995-03-15' AND shipdate > '1995-03-15'
    GROUP BY ALL ORDER BY revenue DESC, orderkey LIMIT 10
) TO 'top.csv'
"""

connection = duckdb.connect(config={"threads": 1})
connection.execute("SET enable_progress_bar = false")
before = resource.getrusage(resource.RUSAGE_SELF)
connection.execute(QUERY)
after = resource.getrusage(resource.RUSAGE_SELF)
print(after.ru_utime - before.ru_utime, after.ru_stime - before.ru_stime, after.ru_maxrss)
