database:
  name: store
  start: { command: node, args: [store.mjs, "{host}", "{port}", "{data}"] }
  http: { read: { path: "/kv/{key}" }, write: { path: "/kv/{key}" } }
  edgeCases: []
run: { nodes: 1, rate: 20 }
known: [{ defect: crash-e436f7, trigger: restart, note: the index }]
