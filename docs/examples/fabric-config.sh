# Shell functions that change the config of a Fabric channel, for the steps in docs/fabric.md.
# They need peer, configtxlator and jq, and the variables CHANNEL, ORDERER and ORDERER_CA.
# They write their files into the current folder.

# Writes the newest config block to last.block.
fetch_config() {
  peer channel fetch config last.block -c "$CHANNEL" -o "$ORDERER" --tls --cafile "$ORDERER_CA"
}

# Passes the config, as JSON, through the command in the arguments, and submits the difference.
change_config() {
  fetch_config &&
  configtxlator proto_decode --type common.Block --input last.block |
    jq '.data.data[0].payload.data.config' > old.json &&
  "$@" < old.json > new.json &&
  configtxlator proto_encode --type common.Config --input old.json --output old.pb &&
  configtxlator proto_encode --type common.Config --input new.json --output new.pb &&
  configtxlator compute_update --channel_id "$CHANNEL" --original old.pb --updated new.pb --output difference.pb &&
  configtxlator proto_decode --type common.ConfigUpdate --input difference.pb |
    jq '{payload: {header: {channel_header: {channel_id, type: 2}}, data: {config_update: .}}}' |
    configtxlator proto_encode --type common.Envelope --output update.pb &&
  peer channel update -f update.pb -c "$CHANNEL" -o "$ORDERER" --tls --cafile "$ORDERER_CA"
}

# Changes the group Orderer. The argument is an assignment for jq, with a path inside that group.
change_orderer_group() {
  change_config jq ".channel_group.groups.Orderer$1"
}
