# Copy walk-lost-writes.json from this folder to that of the suite.
#   walk with waits of 1500ms
#   n1 up, restart n1, 1 write to it, until write at n1, 6 reads

tests:
  - name: the search
    run:
      trials: all
  - name: "walk: lost-writes"
    expect:
      - linearizable
      - converges
    runs: 2
    run:
      faults: walk-lost-writes.json
      concurrency: 10
      rate: 20
      timeout: 1000ms
      workload: unique-register
      nodes: 1
      set:
        workload.keys: 5
        workload.skew: 0
        workload.cas: false
