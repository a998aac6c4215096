#!/bin/sh
# Runs before the orderers of compose.yaml. Each step is skipped if its result exists.
# With the argument `gateway`, it also prepares the volume of the gateway.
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

add_client() {
  [ -s "$3" ] && return
  verbatim network clients add "$1" --role "$2" --replace --file "$VERBATIM_HOME/clients.json" >"$3.new"
  mv "$3.new" "$3"
}

add_client prometheus operator "$token"
if [ "${1:-}" = gateway ]; then
  gateway=/var/lib/verbatim
  [ -d "$gateway/client" ] || mkdir -m 700 "$gateway/client"
  add_client gateway reader "$gateway/client/token"
  publish "$VERBATIM_HOME/client/key.pem" "$gateway/client/key.pem"
  publish "$VERBATIM_HOME/genesis.block" "$gateway/genesis.block"
  echo '[{"targets": ["gateway:9181"]}]' >/run/verbatim/gateways.json
fi
for file in genesis.block clients.json orderers.token; do
  publish "$VERBATIM_HOME/$file" "$shared/$file"
done
publish /compose/orderer.json "$shared/orderer.json"
