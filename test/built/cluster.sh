#!/usr/bin/env bash
# Runs a Kubernetes cluster of one node in a sandbox. Each server has its log in /var/log.
set -euo pipefail
address=10.200.0.1
mkdir -p /var/lib/cluster/cni
cd /var/lib/cluster

ip link add machines up type bridge
ip address add $address/24 dev machines
ip route add 10.96.0.0/16 dev machines
echo 1 >/proc/sys/net/ipv4/ip_forward
echo "nameserver $address" >/etc/resolv.conf

# One certificate serves all components and the administrators.
new_key=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes)
openssl req -x509 "${new_key[@]}" -subj /CN=authority -keyout ca.key -out ca.crt
openssl req -x509 "${new_key[@]}" -subj /O=system:masters/CN=administrator -CA ca.crt -CAkey ca.key -keyout node.key -out node.crt \
  -addext basicConstraints=CA:FALSE -addext "subjectAltName=IP:$address,IP:10.96.0.1"
cat >kubeconfig <<END
clusters: [{name: test, cluster: {server: "https://$address:6443", certificate-authority: $PWD/ca.crt}}]
users: [{name: test, user: {client-certificate: $PWD/node.crt, client-key: $PWD/node.key}}]
contexts: [{name: test, context: {cluster: test, user: test}}]
current-context: test
END
export KUBECONFIG=$PWD/kubeconfig

# As in most clusters, a pod that is replaced gets another address, and the old one is cached for 30 s.
cat >cni/pods.conflist <<END
{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "bridge", "isDefaultGateway": true, "hairpinMode": true,
  "ipam": {"type": "host-local", "subnet": "10.244.0.0/22"}}]}
END
cat >Corefile <<END
. {
  bind $address
  errors
  rewrite stop {
    name regex ^([a-d])\.example\.$ verbatim.member-{1}.svc.cluster.local.
    answer name ^verbatim\.member-([a-d])\. {1}.example.
  }
  kubernetes cluster.local in-addr.arpa {
    kubeconfig $KUBECONFIG test
    ttl 30
  }
  cache 30
}
END

# No component asks for more open files, or for more protection from the OOM killer, than the test has.
oom_score=$(</proc/self/oom_score_adj)
cat >containerd.toml <<END
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/idle:latest"
restrict_oom_score_adj = true
cni = {bin_dir = "/usr/lib/cni", conf_dir = "$PWD/cni"}
END
cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {x509: {clientCAFile: $PWD/ca.crt}}
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
clusterDNS: [$address]
clusterDomain: cluster.local
resolvConf: ""
oomScoreAdj: $oom_score
maxOpenFiles: $(ulimit -Hn)
failSwapOn: false
failCgroupV1: false
volumePluginDir: $PWD/plugins
# The images cannot be pulled again.
imageGCHighThresholdPercent: 100
evictionHard: {memory.available: 100Mi}
# Pods see a changed Secret after this time. With the default of a minute, the test would mostly wait.
syncFrequency: 15s
END

start() { "$@" >"/var/log/$1.log" 2>&1 & }
start containerd --config containerd.toml
start etcd --data-dir etcd
start kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address $address --service-cluster-ip-range 10.96.0.0/16 \
  --tls-cert-file node.crt --tls-private-key-file node.key --client-ca-file ca.crt --authorization-mode RBAC \
  --kubelet-client-certificate node.crt --kubelet-client-key node.key --kubelet-preferred-address-types InternalIP \
  --service-account-issuer https://kubernetes.default.svc --service-account-key-file node.crt --service-account-signing-key-file node.key
until kubectl get --raw /readyz; do sleep 1; done
start kube-controller-manager --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0 \
  --root-ca-file ca.crt --service-account-private-key-file node.key --flex-volume-plugin-dir "$PWD/plugins"
start kube-scheduler --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0
start kubelet --kubeconfig "$KUBECONFIG" --config kubelet.yaml --node-ip $address
# The size of the table of connections is a setting of the whole machine.
start kube-proxy --kubeconfig "$KUBECONFIG" --cluster-cidr 10.244.0.0/22 --conntrack-max-per-core 0 --oom-score-adj "$oom_score"
start coredns -conf Corefile

# The kubelet gives a local volume to the group of its pod, as it does with the disks of a cloud. $1: name, $2: class.
describe_volume() {
  mkdir -p "volumes/$1"
  cat <<END
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: $1}
spec:
  storageClassName: $2
  capacity: {storage: 1Ti}
  accessModes: [ReadWriteOnce]
  local: {path: $PWD/volumes/$1}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]}]}}
END
}
# A test creates this one, when a pod has waited for it.
describe_volume late late >late-volume.yaml
kubectl create --filename - <<END
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: local, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
provisioner: kubernetes.io/no-provisioner
allowVolumeExpansion: true
$(for number in {1..60}; do describe_volume "volume$number" local; done)
END
wait
