# docs/kubernetes.md describes the installation.

# Number of orderers, as in the channel config. Pod i is orderer i.
replicas: 4

# As in the channel config; it sets the disruption budget. Empty: byzantine, in which 3f+1 orderers tolerate
# f faulty ones. In hybrid and crash, 2f+1 do.
faultModel: ""

# The trusted counter beside each orderer, a container with a user and a volume of its own.
counter:
  # The fault model hybrid always has counters. True: they run before a change to it, or for some channels.
  enabled: false
  # It must differ from the orderer's user. On OpenShift, take the second one of the namespace's range.
  runAsUser: 10002
  # Each vote waits for a durable write here, too. The class is by default that of the orderers' volumes.
  persistence:
    size: 1Gi
    storageClass: ""
  resources:
    requests: {cpu: 250m, memory: 128Mi}
    limits: {memory: 512Mi}

image:
  # Required: the registry and name under which you have pushed the image of the Dockerfile.
  repository: ""
  # Default: the version of the chart's application.
  tag: ""
  # Such as sha256:4f3a…. It selects the image, whatever the tag is.
  digest: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# Of the pods of orderers and gateways; it may have any field of Kubernetes. Choose the numbers at the
# installation, because the files in the volumes keep their owner. "auto" leaves a number to the cluster, as OpenShift demands.
podSecurityContext:
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001

# volumes: each orderer and counter makes its key in its volume, and the pods wait for block 0.
# secrets: all keys are in the Secrets below, as Fabric needs. Choose it at the installation.
keys: secrets

# True: the release is the orderer of one member of a consortium, and needs `replicas: 1` and no Secret.
# Its settings, clients and certificate are in its volume, and the Service has the port 7001, too.
member: false

secrets:
  # With genesis.block, clients.json and orderers.token. Default: <release>-network.
  network: ""
  # With orderer1.pem, orderer2.pem, … Default: <release>-keys.
  keys: ""
  # With counter1.pem, counter1.entry, … Default: <release>-counters.
  counters: ""

# clients: those in clients.json. anyone: all that reach a pod may read, write and see the metrics.
access: clients

tls:
  # A Secret with tls.crt and tls.key, such as cert-manager writes. Empty: no TLS.
  secret: ""
  # False if the certificate is from a public CA, and the Secret has no ca.crt.
  hasCa: true
  # A Secret with ca.crt, the CA of client certificates. Empty: tokens only.
  clientCaSecret: ""

# After SIGTERM, a pod serves on for this time, while Services and ingresses take it out.
drainSeconds: 5

# A new pod is not ready until it has connected to all other orderers, or for at most this time.
# It must be longer than the cluster caches the address of a pod, which is usually 30 s.
connectSeconds: 60

# RollingUpdate: an upgrade replaces the orderers one by one. It is rejected while one is not ready.
# OnDelete: an orderer gets the new version when you delete its pod.
updateStrategy: RollingUpdate

# More settings, as in orderer.json, such as {api: {requestsPerSecond: 1000}, ledger: {keepDays: 30}}.
settings: {}

persistence:
  # To enlarge the volumes of a running network, see docs/kubernetes.md.
  size: 100Gi
  # Empty: the default class. Each vote waits for a durable write, so use fast disks.
  storageClass: ""

resources:
  requests: {cpu: "1", memory: 1Gi}
  # No limit for the CPU: a throttled primary is replaced.
  limits: {memory: 2Gi}

service:
  type: ClusterIP
  port: 8001
  annotations: {}
  # ClientIP keeps a client with one orderer, which Idempotency-Key needs.
  sessionAffinity: ClientIP

antiAffinity:
  # required: at most one orderer on a node. preferred: also for clusters with fewer nodes.
  mode: required
  topologyKey: kubernetes.io/hostname
  # Spreads the orderers over the zones, as far as possible.
  spreadOverZones: true

rdma:
  enabled: false
  # The resource of the RDMA device plugin.
  resource: rdma/hca_shared_devices_a
  # IP address or host name of each orderer's RDMA device, in the order of the orderers.
  addresses: []

networkPolicy:
  # Lets only orderers connect to the port for orderers.
  enabled: true
  # Peers of a NetworkPolicy that may reach the API, and the metrics. Empty: all.
  apiFrom: []
  metricsFrom: []

monitoring:
  # Labels by which Prometheus selects both objects, such as {release: kube-prometheus-stack}.
  labels: {}
  serviceMonitor:
    enabled: false
    interval: 15s
    # A Secret whose key `token` has the token of a client with the role operator.
    tokenSecret: ""
  prometheusRule:
    # The rules cover all networks in a Prometheus: enable them in one release.
    enabled: false

# Orderers for Hyperledger Fabric, with the ports 7050 (clients, peers, orderers) and 7150 (osnadmin).
# The Secret of keys then has orderer1.tgz, orderer2.tgz, …, each with the folders msp and tls, and the
# Secret of the network only clients.json. `settings` has the keys of orderer.yaml, and `rdma.addresses`
# is not needed. `tls` and `access` apply to the REST interface and the metrics.
fabric:
  enabled: false
  mspId: OrdererMSP
  # Peers of a NetworkPolicy that may reach the port 7050, and that of osnadmin. Empty: all.
  clientsFrom: []
  adminFrom: []

# Gateways for ZooKeeper's clients. docs/coordination-deployment.md describes them.
gateways:
  enabled: false
  replicas: 3
  # With key.pem, the key of a writer of the channel, and token. Default: <release>-gateway.
  secret: ""
  # A Secret with tls.crt and tls.key for the port of clients. Empty: no TLS.
  tlsSecret: ""
  # A Secret with ca.crt, the CA of the certificates that clients must have. Empty: none are needed.
  clientCaSecret: ""
  # A Secret with jaas.conf, whose section Server has the users of SASL.
  saslSecret: ""
  # More variables, such as {name: VERBATIM_GATEWAY_REQUIRE_SASL, value: "true"}.
  env: []
  # Peers of a NetworkPolicy that may connect as clients. Default: the pods of this namespace. Empty: all.
  clientsFrom: [{podSelector: {}}]
  service:
    type: ClusterIP
    port: 2181
    annotations: {}
  # For three snapshots, and one that is being written.
  persistence:
    size: 10Gi
    storageClass: ""
  resources:
    requests: {cpu: 500m, memory: 512Mi}
    limits: {memory: 4Gi}
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""
  podAnnotations: {}
  podLabels: {}

clusterDomain: cluster.local
# True in clusters whose pods have IPv6 addresses.
ipv6: false
hostNetwork: false
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}
podLabels: {}
