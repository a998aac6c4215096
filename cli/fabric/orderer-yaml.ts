/** Writes and changes the `orderer.yaml` of an orderer. Its paths are relative to the folder of the file. */
import { readFileSync } from 'node:fs';
import { parseDocument } from 'yaml';
import { Failure } from '../../base/failure.ts';
import { formatAddress } from '../../base/text.ts';
import { findNicAddress } from '../machine/nics.ts';
import type { Access } from '../network/home.ts';
import {
  adminPort,
  type FabricNetwork,
  operationsPort,
  ordererHost,
  ordererMsp,
  ordererPort,
} from './home.ts';

export type YamlOptions = Pick<FabricNetwork, 'basePort' | 'hosts' | 'provider' | 'access'>;

export const ordererYaml = (network: YamlOptions, id: number): string =>
  withOwnSettings(fabricSettings(network, id), network, `the settings of orderer ${id}`);

/**
 * Sets the provider and the access rule, and keeps all other settings and comments. Fabric's own
 * orderers refuse the section `Verbatim`, so it is written only if one of the two was chosen.
 */
export function withOwnSettings(
  text: string,
  { hosts, provider, access }: Partial<YamlOptions>,
  file: string,
): string {
  if (provider === undefined && access === undefined) return text;
  const document = parseDocument(text);
  try {
    if (access !== undefined) document.setIn(['Verbatim', 'Access'], access);
    if (provider !== undefined) document.setIn(['Verbatim', 'Transport', 'Provider'], provider);
    // On a machine of its own, an orderer uses the RDMA device that has its address.
    if (provider === 'verbs' && hosts === undefined)
      document.setIn(['Verbatim', 'Transport', 'NicAddress'], findNicAddress());
    return document.toString({ flowCollectionPadding: false });
  } catch (error) {
    if (error instanceof Failure) throw error;
    const { message } = document.errors[0] ?? (error as Error);
    throw new Failure('configuration', `${file} cannot be changed: ${message.split('\n')[0]}`);
  }
}

function fabricSettings(network: YamlOptions, id: number): string {
  // On a machine of its own, an orderer is reached at addresses that it may not have itself.
  const everywhere = ordererHost(network, id).includes(':') ? '::' : '0.0.0.0';
  const host = network.hosts === undefined ? '127.0.0.1' : everywhere;
  const listen = (port: number) => `"${formatAddress({ host, port })}"`;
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

/** The access rule in a file of settings. */
export function readAccessRule(file: string): Access {
  const rule = parseDocument(readFileSync(file, 'utf8')).getIn(['Verbatim', 'Access']);
  return rule === 'owner' || rule === 'clients' ? rule : 'anyone';
}
