#!/bin/sh
# The command line in the image, which has only compiled files.
# The option lets a gateway keep its compiled code during a pause.
set -- --no-memory-reducer /opt/verbatim/out/deploy/cli.js "$@"
# Node 20 does not start with this option.
if node --disable-sigusr1 --version >/dev/null 2>&1; then set -- --disable-sigusr1 "$@"; fi; exec node "$@"
