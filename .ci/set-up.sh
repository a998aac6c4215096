# Installs the programs that the chosen parts need, and builds the project. `.ci/run` reads this file.

has() { type "$@" >/dev/null 2>&1; }

new_enough() {
  node -e "import('./deploy/requirements.mjs').then(({ runChecked }) => runChecked(1, () => {}))" 2>/dev/null
}

# Installs this major version of Node from npm, and prints the folder of its program.
install_node() {
  local package=node-linux-$(node -p process.arch)
  npm install --silent --prefix "$runtime/node$1" "$package@$1" >&2 && echo "$runtime/node$1/node_modules/$package/bin"
}

# Installs the packages that are missing. The servers among them are not started: tests start their own.
install() {
  [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null || return
  local missing=() package policy=/usr/sbin/policy-rc.d
  for package; do
    [ "$(dpkg-query -Wf '${db:Status-Status}' "$package" 2>/dev/null)" = installed ] || missing+=("$package")
  done
  [ ${#missing[@]} = 0 ] && return
  [ -e $policy ] && policy=$runtime/unused
  printf '#!/bin/sh\nexit 101\n' >"$policy" && chmod +x "$policy"
  apt-get update -qq &&
    DEBIAN_FRONTEND=noninteractive apt-get install -qq -y --no-install-recommends \
      -o Dpkg::Options::=--force-unsafe-io "${missing[@]}"
  rm "$policy"
}

set_up() {
  local packages=()
  command -v npm >/dev/null || packages+=(nodejs npm)
  command -v c++ >/dev/null || command -v clang++ >/dev/null || packages+=(g++)
  # The addon has the provider `verbs` only if it is built with these headers.
  packages+=(libibverbs-dev librdmacm-dev)
  # Node needs it from version 25 on.
  packages+=(libatomic1)
  if runs test promises files engines package mutants; then
    # Network namespaces, and disks that lose power.
    packages+=(iproute2 xfsprogs)
    # TLS, keys in hardware, and the files for deployment.
    packages+=(openssl curl softhsm2 opensc bubblewrap logrotate systemd)
    # The example in Python, and a second client of the HTTP/2 server.
    packages+=(python3-cryptography nghttp2-client)
    # The examples of applications.
    packages+=(golang-go syslog-ng-core syslog-ng-mod-http)
  fi
  if runs files package mutants; then
    # ZooKeeper as the reference of the coordination service, and its clients. The package `zookeeper`
    # has no service, unlike `zookeeperd`. Java compiles the driver of Curator.
    packages+=(zookeeper zookeeper-bin python3-kazoo python3-pure-sasl libcurator-recipes-java libslf4j-java default-jdk-headless)
    # The dashboard, proxies and monitoring, and the machines of the manual.
    packages+=(chromium fonts-dejavu-core haproxy nginx prometheus openssh-server openssh-client sudo)
    # A verifier of proofs that others have written.
    packages+=(golang-golang-x-mod-dev)
  fi
  # The budget of a decision counts system calls.
  if runs budget; then packages+=(strace); fi
  # The package has addons for both processors.
  if runs package && [ "$(uname -m)" = aarch64 ]; then
    packages+=(g++-x86-64-linux-gnu)
  elif runs package; then
    packages+=(g++-aarch64-linux-gnu)
  fi
  if runs verbs; then packages+=(iproute2 qemu-system-x86 busybox-static cpio kmod ibverbs-providers); fi
  # Docker's engine, the network of a kubelet's pods, and the tools that make base images from packages.
  if runs engines; then packages+=(docker.io iptables tini containernetworking-plugins mmdebstrap dpkg-dev); fi
  # A fuzzer compares our Ed25519 with these libraries.
  if runs native; then packages+=(libsodium-dev libssl-dev); fi
  # libFuzzer: some distributions have it in a package of its own, others in clang's.
  if runs native && command -v clang++ >/dev/null; then
    packages+=("libclang-rt-$(clang++ -dumpversion | cut -d. -f1)-dev")
  elif runs native; then
    packages+=(clang libclang-rt-dev)
  fi
  # Debian 12 lacks Helm, a current Compose, Kubernetes, CoreDNS and actionlint. Without them, their tests are skipped.
  local tools=()
  if runs promises && ! has actionlint; then tools+=(actionlint); fi
  if runs promises files engines package && ! has helm; then tools+=(kubernetes-helm); fi
  if runs files engines && ! has docker-compose; then tools+=(docker-compose); fi
  if runs engines && ! has kube-apiserver kubelet kubectl etcd coredns; then
    tools+=(kubernetes-server kubernetes-node kubernetes-client etcd coredns docker-cli)
  fi
  if [ ${#tools[@]} != 0 ] && has micromamba; then
    micromamba create -y -q -p "$runtime/tools" -c conda-forge "${tools[@]}" &
    PATH="$runtime/tools/bin:$PATH"
  fi
  # These steps of the build need none of the packages. They are repeated below if they fail.
  if command -v npm >/dev/null && new_enough; then node deploy/setup.mjs packages runner javascript & fi
  install "${packages[@]}"
  wait
  # A distribution's Node may be older than required; npm has newer ones.
  if command -v npm >/dev/null && ! new_enough; then
    local folder
    if folder=$(install_node "$(<.node-version)"); then PATH="$folder:$PATH"; else step 'Node is installed' false; fi
  fi
  step 'build' npm run --silent build
}
