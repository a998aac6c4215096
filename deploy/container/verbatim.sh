#!/bin/sh
# The command line in the image, which has only compiled files.
exec node /opt/verbatim/out/deploy/cli.js "$@"
