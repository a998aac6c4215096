#!/bin/sh
# Runs the orderer of one member. The container is idle until `verbatim consortium join` has named its folder in the start file.
trap 'exit 0' TERM INT
[ -s "$VERBATIM_START_FILE" ] || echo 'Waiting for `verbatim consortium card` and `verbatim consortium join` in this container.'
until [ -s "$VERBATIM_START_FILE" ]; do sleep 1; done
# Kubernetes may open the files of a volume to the group of the pod, and Verbatim rejects such keys.
chmod go= "$VERBATIM_HOME"/*/key.pem* "$VERBATIM_HOME"/client/token 2>/dev/null
# The options are those of cli/machine/launch.ts.
set -- --enable-source-maps --max-semi-space-size=4 --v8-pool-size=1 --no-memory-reducer /opt/verbatim/out/orderer/main.js --home "$(cat "$VERBATIM_START_FILE")"
# Node 20 does not start with this option.
if node --disable-sigusr1 --version >/dev/null 2>&1; then set -- --disable-sigusr1 "$@"; fi; exec node "$@"
