# Writes the input files of one job to the working directory: awk -v job=NAME -v rows=N -f inputs.awk

function below(limit) { return int(limit * rand()) }
function date() { return sprintf("%d-%02d-%02d", 1992 + below(7), 1 + below(12), 1 + below(28)) }

BEGIN {
  srand(1)
  # Two random graphs with 16 edges for each node.
  for (n = 0; job == "graph" && n < rows; n++)
    printf "%d,%d\n", below(rows / 32), below(rows / 32) >(n % 2 ? "edges.csv" : "pairs.csv")

  # 20 windows, with 100 hits for each user. One hit in 1,000 is late.
  for (n = 0; job == "log" && n < rows; n++) {
    time = 100000 + int(200000 * n / rows) - (below(1000) ? below(3000) : 20000)
    printf "{\"time\":%d,\"user\":%d,\"page\":\"/p%d\"}\n", time, n / 100 + below(rows / 1000), 300 ^ rand() >"hits.jsonl"
  }

  # The proportions of TPC-H. Each name has a quoted line break.
  if (job == "orders") {
    print "custkey,name,segment" >"customer.csv"
    for (n = 0; n < rows / 40; n++) printf "%d,\"Customer\n%d\",%s\n", n, n, below(5) ? "MACHINERY" : "BUILDING" >"customer.csv"
    print "orderkey,custkey,orderdate,priority" >"orders.csv"
    for (n = 0; n < rows / 4; n++) printf "%d,%d,%s,%d\n", n, below(rows / 40), date(), below(5) >"orders.csv"
    print "orderkey,price,discount,shipdate" >"lineitem.csv"
    for (n = 0; n < rows; n++) printf "%d,%.2f,%.2f,%s\n", below(rows / 4), 900 * rand(), rand() / 10, date() >"lineitem.csv"
  }

  # Ten words in a line, out of 1,000 with a skewed distribution.
  for (n = 1; job == "word_count" && n <= 10 * rows; n++) printf "w%d%s", 1000 ^ rand(), n % 10 ? " " : "\n" >"book.txt"
}
