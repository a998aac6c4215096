#!/usr/bin/env bash
# Builds both targets of the Dockerfile with Buildah, into a storage in the folder $1, and names each image
# after its target. Nothing is pulled from a registry of images: in the place of Node's image, the build
# image is a minimal Debian 12 with Node and npm from npm's registry. Needs root.
set -euo pipefail
folder=$1 system=$1/system
cd "$(dirname "$0")/../.."
buildah() { command buildah --root "$folder/storage" --runroot "$folder/state" "$@"; }

version=$(sed -n 's/^ARG BUILD_IMAGE=.*node:\([0-9]*\)-.*/\1/p' Dockerfile)
node=node-linux-$(node -p process.arch)
# Both steps mostly wait for downloads, so they run side by side.
npm install --ignore-scripts --no-audit --no-fund --prefix "$folder/node" "$node@$version" npm@11 &
debootstrap --variant=minbase bookworm "$system" >/dev/null
wait $!
rm "$system"/var/cache/apt/archives/*.deb
echo force-unsafe-io >"$system/etc/dpkg/dpkg.cfg.d/unsafe-io"
mv "$folder/node/node_modules" "$system/usr/local/lib/"
ln -s "../lib/node_modules/$node/bin/node" "$system/usr/local/bin/node"
ln -s ../lib/node_modules/npm/bin/npm-cli.js "$system/usr/local/bin/npm"
# The build trusts the same authorities as this machine, which may reach the packages through a cache.
cp /etc/ssl/certs/ca-certificates.crt "$system/etc/authorities.pem"

container=$(buildah from scratch)
buildah add --quiet "$container" "$system" /
buildah config --env NODE_EXTRA_CA_CERTS=/etc/authorities.pem "$container"
buildah commit --quiet --rm "$container" build-image
rm -rf "$system"

# With --layers, the second target reuses the stages of the first. Only Docker's format has a health check.
for target in verbatim fabric-orderer; do
  buildah build --isolation chroot --format docker --pull-never --layers \
    --build-arg BUILD_IMAGE=localhost/build-image --target "$target" --tag "$target" .
done
