#!/bin/sh
# Runs before the orderers of compose.yaml. Each step is skipped if its result exists.
set -eu
shared=/etc/verbatim
token=/run/verbatim/prometheus.token

publish() {
  cmp -s "$1" "$2" && return
  cp "$1" "$2.new"
  sync "$2.new"
  mv "$2.new" "$2"
}

if [ ! -e "$VERBATIM_HOME/network.json" ]; then
  if [ -e "$shared/genesis.block" ]; then
    echo 'The volume admin is empty, but a network exists. Restore the volume from its backup.' >&2
    exit 3
  fi
  mkdir -p "$HOME/records"
  verbatim network init --hosts orderer1 orderer2 orderer3 orderer4 >/dev/null
  echo 'Created a network.'
fi
# Only their keys are used: `verbatim seed` creates the folders.
rm -rf "$VERBATIM_HOME"/orderer*/journal "$VERBATIM_HOME"/orderer*/ledger

if [ ! -s "$token" ]; then
  verbatim network clients add prometheus --role operator --replace \
    --file "$VERBATIM_HOME/clients.json" >"$token.new"
  mv "$token.new" "$token"
fi
for file in genesis.block clients.json orderers.token; do
  publish "$VERBATIM_HOME/$file" "$shared/$file"
done
publish /compose/orderer.json "$shared/orderer.json"
