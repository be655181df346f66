# Three nodes on this machine: go tool goreman start
# docs/registry/cluster-tour.md shows what to do with them.
# Their data is in data/; remove that directory to start again.

hints: exec bash scripts/hints
node1: exec bash scripts/node n1 127.0.0.1:8001 127.0.0.1:9001
node2: exec bash scripts/node n2 127.0.0.1:8002 127.0.0.1:9002
node3: exec bash scripts/node n3 127.0.0.1:8003 127.0.0.1:9003
