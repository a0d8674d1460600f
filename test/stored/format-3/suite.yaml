tests:
  - name: raft
    database: reference
    run: { simulate: true, nodes: 3, rate: 10, timeLimit: 2, nemesis: partition, set: { mode: raft } }
  - name: stale reads
    database: reference
    expect: [linearizable]
    expected: invalid
    run: { simulate: true, nodes: 3, rate: 30, timeLimit: 2, nemesis: partition, set: { write-quorum: 0, read-from: any } }
