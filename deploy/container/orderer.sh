#!/bin/sh
# The command `orderer` in the image, in the place of Fabric's. The options are those of cli/machine/launch.ts.
set -- --enable-source-maps --max-semi-space-size=4 --v8-pool-size=1 --no-memory-reducer /opt/verbatim/out/fabric/main.js "$@"
# Node 20 does not start with this option.
if node --disable-sigusr1 --version >/dev/null 2>&1; then set -- --disable-sigusr1 "$@"; fi; exec node "$@"
