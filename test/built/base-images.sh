#!/usr/bin/env bash
# Makes the images that would be pulled from a registry, from packages of Debian and npm. It needs a mount namespace
# of its own. $1 is an empty folder, and the other arguments are the command `docker`.
#
#   node         Debian 12 with Node and npm. It holds the packages that the Dockerfile installs, so the build needs no network.
#   prometheus   Debian's Prometheus.
#   idle         Debian's BusyBox. It holds the namespaces of a pod, and takes the place of Grafana, which has no package.
set -euo pipefail
project=$(realpath "$(dirname "$0")/../..")
mount -t tmpfs tmpfs "$1"
cd "$1"
docker=("${@:2}")
mkdir downloads
cp "$project"/{package.json,package-lock.json,.npmrc} downloads/

node=node-linux-$(node -p process.arch)
build_image=$(sed -n 's/^ARG BUILD_IMAGE=//p' "$project/Dockerfile")
version=$(grep -oP '(?<=node:)\d+' <<<"$build_image")
npm install --ignore-scripts --no-audit --no-fund --prefix downloads/node "$node@$version" npm &
node_download=$!
npm ci --ignore-scripts --no-audit --no-fund --include=dev --prefix downloads --cache downloads/npm-cache &
cache_download=$!

build_packages=$(sed -n 's/^RUN apt-get .* --no-install-recommends //p' "$project/Dockerfile")
image_packages=$(sed -n "/^packages='/,/'$/p" "$project/deploy/container/add-system.sh" | tr -d "'\n")
# The hook runs while apt, outside of the new system, is set up for it.
hook="mkdir \"\$1/opt/packages\" && cd \"\$1/opt/packages\" && export APT_CONFIG=\$MMDEBSTRAP_APT_CONFIG &&
  apt-get -o Dir::Cache::Archives=\$PWD install --yes --download-only $build_packages &&
  apt-get download ${image_packages#packages=} prometheus busybox-static"
mmdebstrap --quiet --variant=apt --dpkgopt=force-unsafe-io --customize-hook="$hook" bookworm node
wait $node_download
wait $cache_download

dpkg-deb --extract node/opt/packages/busybox-static_*.deb idle
dpkg-deb --extract node/opt/packages/prometheus_*.deb prometheus
rm node/opt/packages/{busybox-static,prometheus}_*.deb
install -d -o 65534 -g 65534 prometheus/prometheus
(cd node && cp --dereference --parents lib*/ld-linux* lib/*/libc.so.6 ../prometheus)

# apt reads a % in a file's name as an escape.
for file in node/opt/packages/*%*; do mv "$file" "${file//%/_}"; done
(cd node/opt/packages && dpkg-scanpackages . >Packages)
echo 'deb [trusted=yes] copy:/opt/packages ./' >node/etc/apt/sources.list
mv downloads/node/node_modules node/usr/local/lib/
ln -s "../lib/node_modules/$node/bin/node" node/usr/local/bin/node
ln -s ../lib/node_modules/npm/bin/npm-cli.js node/usr/local/bin/npm
mv downloads/npm-cache node/root/.npm
echo offline=true >node/root/.npmrc

# $1: the folder, $2: the name of the image, $3: its user, $4: one more instruction.
import() { tar -cC "$1" . | "${docker[@]}" import --change "USER $3" --change "$4" - "$2"; }
name_in_compose() { grep -o "docker.io/$1/.*" "$project/deploy/compose/compose.yaml"; }
import node "$build_image" 0 'ENV PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'
import prometheus "$(name_in_compose prom)" 65534:65534 'ENTRYPOINT ["/usr/bin/prometheus"]'
import idle localhost/idle 0 'ENTRYPOINT ["/bin/busybox", "sh", "-c", "trap exit TERM; sleep inf & wait"]'
"${docker[@]}" tag localhost/idle "$(name_in_compose grafana)"
