#!/bin/sh
# Runs before the orderers of compose.yaml. Each step is skipped if its result exists.
# With the argument `gateway`, it also prepares the volume of the gateway.
set -eu
shared=/etc/verbatim
token=/run/verbatim/prometheus.token
ids=$(seq "$VERBATIM_ORDERERS")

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
  # shellcheck disable=SC2046,SC2086
  verbatim network init ${VERBATIM_FAULT_MODEL:+--fault-model "$VERBATIM_FAULT_MODEL"} \
    --cards $(for id in $ids; do echo "$HOME/orderer$id.card"; done) >/dev/null
  echo 'Created a network.'
fi
created=$(node -p 'require(process.argv[1]).hosts.length + ""' "$VERBATIM_HOME/network.json")
if [ "$created" -ne "$VERBATIM_ORDERERS" ]; then
  echo "The network has $created orderers. Set VERBATIM_ORDERERS=$created in the file .env." >&2
  exit 3
fi

# Each orderer that has had a folder has a record. If none has a folder now, the orderers would wait for a chain for ever.
if [ -n "$(ls "$HOME/records")" ] && [ "$(find "$HOME" -maxdepth 1 -name 'orderer*.empty' | wc -l)" -eq "$created" ]; then
  cat >&2 <<'END'
The volumes of all orderers are empty, but the volume admin has a network. `docker compose down --volumes` keeps that
volume while a container of the profile coordination exists.
To delete the rest and begin a new network, run `docker compose --profile '*' down --volumes`.
To keep the network, delete the orderers' volumes again, and restore them from their backups before `up`.
END
  exit 3
fi
rm -f "$HOME"/orderer*.empty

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
  key=$gateway/client/key.pem
  # Version 0.4 gave it the key of the command line. A key is listed only once, so that a removal lasts.
  if [ ! -e "$key" ] || cmp -s "$key" "$VERBATIM_HOME/client/key.pem"; then
    [ -s "$key.pub" ] || { rm -f "$key.next" && verbatim keygen "$key.next" >"$key.pub"; }
    verbatim network writers --json | grep -q '"policy": *"anyone"' || verbatim network writers add "$key.pub" >/dev/null
    rm "$key.pub"
    mv "$key.next" "$key"
  fi
  publish "$VERBATIM_HOME/genesis.block" "$gateway/genesis.block"
  echo '[{"targets": ["gateway:9181"]}]' >/run/verbatim/gateways.json
fi
for file in genesis.block clients.json orderers.token; do
  publish "$VERBATIM_HOME/$file" "$shared/$file"
done

# The orderers get the addresses of members only, and so does Prometheus.
node -e '
  const count = Number(process.env.VERBATIM_ORDERERS);
  const settings = JSON.parse(fs.readFileSync("/compose/orderer.json"), function (name, value) {
    return Number(name) > count && !Array.isArray(this) ? undefined : value;
  });
  fs.writeFileSync(process.argv[1], JSON.stringify(settings, null, 2));
  const targets = Array.from({ length: count }, (_, index) => `orderer${index + 1}:8101`);
  fs.writeFileSync("/run/verbatim/orderers.json", JSON.stringify([{ targets }]));
' "$HOME/orderer.json"
publish "$HOME/orderer.json" "$shared/orderer.json"
