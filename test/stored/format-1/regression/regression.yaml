tests:
  - name: the search
    run:
      trials: all
  - name: "walk: lost write, stale read"
    expect:
      - linearizable
      - converges
    runs: 3
    run:
      faults: |-
        walk with waits of 1500ms
        n1 up, restart n1, until write at n1
      concurrency: 10
      rate: 20
      timeout: 1000ms
      workload: unique-register
      nodes: 1
      set:
        workload.keys: 5
        workload.skew: 0
        workload.cas: false
