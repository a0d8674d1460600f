# A simulated gate, which takes seconds. The suite of your own store is its kvtest.config.yaml.
tests:
  - name: raft
    run: { mode: raft, nodes: 3, rate: 100, nemesis: [partition, kill], simulate: true }
