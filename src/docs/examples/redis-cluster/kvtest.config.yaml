# Redis Cluster: three primaries, each with one replica. Redis's own default for node-timeout is 15000.
database:
  name: redis-cluster
  settings: { node-timeout: 2000 }
  ports: [bus]
  start:
    command: redis-server
    args:
      [
        --bind,
        "{host}",
        --port,
        "{port}",
        --dir,
        "{data}",
        --protected-mode,
        no,
        --cluster-enabled,
        yes,
        --cluster-port,
        "{ports.bus}",
        --cluster-node-timeout,
        "{node-timeout}",
        --appendonly,
        yes,
        --appendfsync,
        always,
        --repl-diskless-sync-delay,
        "0",
      ]
    peer: "{host}:{port}"
  afterStart: { command: sh, args: [join.sh, "{host}", "{port}", "{nodes...}"] }
  redis:
    read: { send: "GET {key}" }
    write: { send: "SET {key} {value}", ok: [{ reply: OK }] }
  # Redis Cluster does not promise this. The test shows why.
  promises: { registers: linearizable }
  run: { rate: 200, timeout: 2s }

run: { nodes: 6 }
