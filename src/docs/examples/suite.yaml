# A suite for kvtest's own store, in two of its modes. Run it with `kvtest ci` and this file.
# To see it fail, change the read quorum to 1.
run: { nodes: 3, rate: 100, nemesis: [partition, kill], time-limit: 10s }
tests:
  - name: leader and followers
    run: { mode: leader }
    expect: [linearizable, converges]
  - name: majority quorums
    run: { mode: quorum, read-quorum: 2, write-quorum: 2, workload: unique-register }
    expect: [fresh, durable, converges]
