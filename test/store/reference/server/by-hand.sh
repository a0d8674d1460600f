# Three nodes that are started by hand, and asked with curl. "#>" marks the expected output.
mkdir -p /tmp/kv
config() {
  cat <<JSON
{ "name": "n$1", "host": "127.0.0.1", "port": 2700$1, "httpPort": 2800$1, "dataDir": "/tmp/kv/n$1",
  "peers": [{ "name": "n$2", "host": "127.0.0.1", "port": 2700$2 }, { "name": "n$3", "host": "127.0.0.1", "port": 2700$3 }],
  "fsync": true, "seed": 1,
  "protocol": { "mode": "leader", "leader": "n1", "writeQuorum": 0, "readFrom": "any", "readQuorum": 1,
                "replicationDelayMs": [2000, 2000], "quorumTimeoutMs": 500 } }
JSON
}
start() { sleep 1d | node dist/src/store/reference/server/main.js "$(config "$@")" > /tmp/kv/n$1.out 2> /tmp/kv/n$1.err & }
start 1 2 3; start 2 1 3; start 3 1 2
for i in 1 2 3; do until curl -sf localhost:2800$i/health > /tmp/kv/health; do sleep 0.1; done; done

curl -s localhost:28001/write -d '{"key":"x","value":1}'
#> {"ok":true,"value":null}
curl -s 'localhost:28001/read?key=x'
#> {"ok":true,"value":1}
curl -s 'localhost:28003/read?key=x'
#> {"ok":true,"value":null}
sleep 3
curl -s 'localhost:28003/read?key=x'
#> {"ok":true,"value":1}
curl -s localhost:28003/write -d '{"key":"x","value":2}'
#> {"ok":false,"error":"not-leader","message":"n3 follows n1","leader":"n1"}
curl -s localhost:28001/cas -d '{"key":"x","from":1,"to":{"any":["json"]}}'
#> {"ok":true,"value":null}
curl -s localhost:28001/cas -d '{"key":"x","from":1,"to":3}'
#> {"ok":false,"error":"mismatch","message":"found {\"any\":[\"json\"]}"}
curl -s localhost:28001/txn -d '{"ops":[["append","l",7],["add","n",-1],["r","l",null]]}'
#> {"ok":true,"value":[["append","l",7],["add","n",-1],["r","l",[7]]]}
curl -s localhost:28001/dump
#> {"ok":true,"value":{"x":[{"any":["json"]}],"l":[[7]],"n":[-1]}}
kill %1 %2 %3
