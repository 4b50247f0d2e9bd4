#!/bin/sh
# The entry point of the image. It runs the given command, such as `queen-ts recover`, or else a node.
set -eu

# SHARED_TOKEN_FILE is on a volume that all members mount. Without another token, the first member to
# start writes a random one there. Only one link can succeed, so all members read the same token.
if [ -n "${SHARED_TOKEN_FILE:-}" ] && [ -z "${QUEEN_RAFT_TOKEN:-}${QUEEN_RAFT_TOKEN_FILE:-}" ]; then
  if [ ! -e "$SHARED_TOKEN_FILE" ]; then
    draft=$(mktemp "$SHARED_TOKEN_FILE.XXXXXX")
    od -An -N32 -tx1 /dev/urandom | tr -d ' \n' >"$draft"
    sync "$draft"
    ln "$draft" "$SHARED_TOKEN_FILE" 2>/dev/null || true
    rm "$draft"
  fi
  export QUEEN_RAFT_TOKEN_FILE="$SHARED_TOKEN_FILE"
fi

# With `exec`, SIGTERM reaches the node. The flags are explained in scripts/node-flags.mjs.
case "${1:-}" in
  '' | -*) exec node --max-semi-space-size=8 --external-memory-accounted-in-global-limit --heap-growing-percent=50 --no-allocation-site-pretenuring /app/dist/main.js "$@" ;;
  *) exec "$@" ;;
esac
