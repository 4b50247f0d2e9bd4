#!/bin/sh
# The entry point of the image. It runs the given command, such as `queen-ts recover`, or else a node.
set -eu

# Writes a random token to the file $1, with the mode $2, unless it exists. The file is on a volume that
# all members mount. Only one link can succeed, so all members read the same token.
share_token() {
  [ ! -e "$1" ] || return 0
  draft=$(mktemp "$1.XXXXXX")
  od -An -N32 -tx1 /dev/urandom | tr -d ' \n' >"$draft"
  chmod "$2" "$draft"
  sync "$draft"
  ln "$draft" "$1" 2>/dev/null || true
  rm "$draft"
}

if [ -n "${SHARED_TOKEN_FILE:-}" ] && [ -z "${QUEEN_RAFT_TOKEN:-}${QUEEN_RAFT_TOKEN_FILE:-}" ]; then
  share_token "$SHARED_TOKEN_FILE" 600
  export QUEEN_RAFT_TOKEN_FILE="$SHARED_TOKEN_FILE"
fi

# Prometheus mounts this one too, and runs as another user.
if [ -n "${SHARED_METRICS_TOKEN_FILE:-}" ] && [ -z "${QUEEN_METRICS_TOKEN:-}${QUEEN_METRICS_TOKEN_FILE:-}" ]; then
  share_token "$SHARED_METRICS_TOKEN_FILE" 644
  export QUEEN_METRICS_TOKEN_FILE="$SHARED_METRICS_TOKEN_FILE"
fi

# With `exec`, SIGTERM reaches the node. The flags are explained in scripts/node-flags.mjs.
case "${1:-}" in
  '' | -*) exec node --max-semi-space-size=8 --external-memory-accounted-in-global-limit --heap-growing-percent=50 --no-allocation-site-pretenuring /app/dist/main.js "$@" ;;
  *) exec "$@" ;;
esac
