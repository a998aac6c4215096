/** Writes the `orderer.yaml` of an orderer. Its paths are relative to the folder of the file. */
import { formatAddress } from './consenters.ts';
import {
  adminPort,
  type FabricNetwork,
  operationsPort,
  ordererHost,
  ordererMsp,
  ordererPort,
} from './home.ts';

export function ordererYaml(
  network: Pick<FabricNetwork, 'basePort' | 'hosts'>,
  id: number,
): string {
  // On a machine of its own, an orderer is reached at addresses that it may not have itself.
  const everywhere = ordererHost(network, id).includes(':') ? '::' : '0.0.0.0';
  const host = network.hosts === undefined ? '127.0.0.1' : everywhere;
  const listen = (port: number) => `"${formatAddress(host, port)}"`;
  return `# Settings of orderer ${id}, with the keys of Hyperledger Fabric. A variable such as
# ORDERER_GENERAL_LISTENPORT overrides the setting General.ListenPort.
General:
  ListenAddress: "${host}"
  ListenPort: ${ordererPort(network, id)}
  TLS:
    Enabled: true
    Certificate: tls/server.crt
    PrivateKey: tls/server.key
    RootCAs: [tls/ca.crt]
  LocalMSPID: ${ordererMsp}
  LocalMSPDir: msp
FileLedger:
  Location: ledger
# For osnadmin, which needs the TLS certificate of an administrator.
Admin:
  ListenAddress: ${listen(adminPort(network, id))}
  TLS:
    Enabled: true
    Certificate: tls/server.crt
    PrivateKey: tls/server.key
    ClientAuthRequired: true
    ClientRootCAs: [tls/ca.crt]
ChannelParticipation:
  Enabled: true
  MaxRequestBodySize: 10 MB
# /healthz and /metrics
Operations:
  ListenAddress: "127.0.0.1:${operationsPort(network, id)}"
Metrics:
  Provider: prometheus
`;
}
