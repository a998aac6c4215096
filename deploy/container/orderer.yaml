# The settings of the image `fabric-orderer`. They have the values of Fabric's image, so that the same
# ORDERER_* variables have the same result. docs/settings.md lists all keys and their defaults.
General:
  TLS:
    Certificate: tls/server.crt
    PrivateKey: tls/server.key
    RootCAs: [tls/ca.crt]
Operations:
  ListenAddress: 127.0.0.1:8443
Admin:
  ListenAddress: 127.0.0.1:9443
  TLS:
    ClientAuthRequired: true
Metrics:
  Statsd:
    Network: udp
    Address: 127.0.0.1:8125
    WriteInterval: 30s
