#!/usr/bin/env bash
# Rehearses the load for three machines of 16 cores on one: each member gets a network namespace, and the threads that it
# would start there. It needs root, iproute2 and a build. Arguments are added to the load's. LINK=100mbit limits what
# each member sends to the others.
set -euo pipefail
cd "$(dirname "$0")/.."
node=$PWD/node_modules/.bin/node
prefix=queen-$$
data=$(mktemp -d)
pids=()

clean() {
  kill -9 "${pids[@]}" 2>/dev/null || true
  wait 2>/dev/null
  for id in 0 1 2 3; do ip netns delete "$prefix-$id" 2>/dev/null || true; done
  rm -rf "$data"
}
trap clean EXIT

# The generator's namespace has two bridges: 10.1.0.0/24 for clients, and 10.2.0.0/24 for replication.
ip netns add "$prefix-0"
for net in 1 2; do
  ip -n "$prefix-0" link add "net$net" up type bridge
  ip -n "$prefix-0" address add "10.$net.0.254/24" dev "net$net"
done

flags=$("$node" -p "require('./scripts/node-flags.mjs').BROKER_NODE_FLAGS.join(' ')")
peers=1=10.2.0.1:7400/10.1.0.1:6632,2=10.2.0.2:7400/10.1.0.2:6632,3=10.2.0.3:7400/10.1.0.3:6632
for id in 1 2 3; do
  ip netns add "$prefix-$id"
  ip -n "$prefix-$id" link set lo up
  for net in 1 2; do
    ip -n "$prefix-0" link add "net$net-$id" master "net$net" up type veth peer "eth$net" netns "$prefix-$id"
    ip -n "$prefix-$id" address add "10.$net.0.$id/24" dev "eth$net"
    ip -n "$prefix-$id" link set "eth$net" up
  done
  if [[ -n ${LINK:-} ]]; then tc -n "$prefix-$id" qdisc add dev eth2 root tbf rate "$LINK" burst 64kb latency 200ms; fi
  # shellcheck disable=SC2086
  ip netns exec "$prefix-$id" env -i QUEEN_HTTP_WORKERS=8 QUEEN_RAFT_REPLICATOR=raft QUEEN_RAFT_NODE_ID=$id \
    QUEEN_RAFT_PEERS=$peers QUEEN_RAFT_LISTEN=10.2.0.$id:7400 QUEEN_RAFT_DIR="$data/$id" QUEEN_RAFT_TOKEN="$prefix-rehearsal-token" \
    QUEEN_BIND_ADDR=0.0.0.0 QUEEN_ALLOW_ANONYMOUS=true QUEEN_STOP_ON_INTERNAL_ERROR=true LOG_LEVEL=error "$node" $flags packages/server/dist/main.js >&2 &
  pids+=($!)
done

for id in 1 2 3; do
  ip netns exec "$prefix-0" curl -fsS -o /dev/null --noproxy '*' --retry 120 --retry-delay 1 --retry-all-errors "http://10.1.0.$id:6632/health"
done
ip netns exec "$prefix-0" npm run --silent bench -- --url http://10.1.0.1:6632,http://10.1.0.2:6632,http://10.1.0.3:6632 \
  --shape bulk --partitions 10000000 --prefill tiny --pick random --processes 8 "$@"
