# Three nodes on this machine: go tool goreman start
# docs/registry/cluster-tour.md shows what to do with them. Their data is in data/; remove that directory to start again.

# This process says how to restart a node that has stopped. It also keeps goreman running, which
# exits once the processes that it began with have ended, even if they were restarted since.
# It comes first, so that Ctrl-C stops it before the nodes.
hints: while :; do before=$running; running=; for n in 1 2 3; do if kill -0 "$(cat bin/n$n/pid)"; then running=$running$n; else case $before in *$n*) echo "n$n has stopped. To start it again, run: go tool goreman run start node$n";; esac; fi; done 2> /dev/null; sleep 1; done

# Each node builds a binary of its own, because builds of the same file at the same time disturb each other.
# With exec, the node gets the signals of goreman, and has the process id in bin/n1/pid and so on.
node1: echo "Building tesd, which takes a few minutes the first time; this node will serve http://127.0.0.1:8001" && go build -o bin/n1/tesd ./cmd/tesd && echo $$ > bin/n1/pid && exec bin/n1/tesd serve --node-id n1 --data-dir data/n1 --http 127.0.0.1:8001 --raft 127.0.0.1:9001 --peers n1=127.0.0.1:9001,n2=127.0.0.1:9002,n3=127.0.0.1:9003 --registry-file cmd/tesd/example-registry.json --log-format text
node2: echo "Building tesd, which takes a few minutes the first time; this node will serve http://127.0.0.1:8002" && go build -o bin/n2/tesd ./cmd/tesd && echo $$ > bin/n2/pid && exec bin/n2/tesd serve --node-id n2 --data-dir data/n2 --http 127.0.0.1:8002 --raft 127.0.0.1:9002 --peers n1=127.0.0.1:9001,n2=127.0.0.1:9002,n3=127.0.0.1:9003 --registry-file cmd/tesd/example-registry.json --log-format text
node3: echo "Building tesd, which takes a few minutes the first time; this node will serve http://127.0.0.1:8003" && go build -o bin/n3/tesd ./cmd/tesd && echo $$ > bin/n3/pid && exec bin/n3/tesd serve --node-id n3 --data-dir data/n3 --http 127.0.0.1:8003 --raft 127.0.0.1:9003 --peers n1=127.0.0.1:9001,n2=127.0.0.1:9002,n3=127.0.0.1:9003 --registry-file cmd/tesd/example-registry.json --log-format text
