/** Keys, addresses and options for n transports that connect to each other. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { generateSigner, nodeCrypto, signerFromPem } from '../../ledger/crypto/node.ts';
import type { RdmaOptions } from '../../orderer/transport/rdma-options.ts';
import { loopbackAddress, nicAddress } from './test-addresses.ts';

export type Provider = RdmaOptions['provider'];

/** An orderer's options as JSON, for a transport in another process. */
export type OrdererDescription = {
  readonly provider: Provider;
  readonly self: number;
  readonly addresses: readonly string[];
  readonly publicKeys: readonly string[];
  readonly privateKey: string;
  readonly registerCount: number;
};

export type TransportGroup = {
  readonly descriptions: readonly OrdererDescription[];
  readonly options: readonly RdmaOptions[];
  close(): void;
};

export function createTransportGroup(
  provider: Provider,
  n: number,
  registerCount: number,
): TransportGroup {
  const folder = mkdtempSync(join(tmpdir(), 'verbatim-'));
  const makeAddress = {
    shm: (id: number) => join(folder, `${id}`),
    tcp: loopbackAddress,
    verbs: nicAddress,
  }[provider];
  const addresses = Array.from({ length: n }, (_, id) => makeAddress(id));
  const keys = Array.from({ length: n }, () => generateSigner('ed25519'));
  const publicKeys = keys.map(({ signer }) => signer.publicKeyPem);
  const descriptions = keys.map(({ privateKeyPem: privateKey }, self) => {
    return { provider, self, addresses, publicKeys, privateKey, registerCount };
  });
  return {
    descriptions,
    options: descriptions.map(optionsOf),
    close: () => rmSync(folder, { recursive: true, force: true }),
  };
}

export function optionsOf(orderer: OrdererDescription): RdmaOptions {
  const { provider, self, addresses, publicKeys, privateKey, registerCount } = orderer;
  return {
    provider,
    self,
    peers: publicKeys.map((pem, id) => {
      return { address: addresses[id]!, key: nodeCrypto.publicKey(pem)! };
    }),
    signer: signerFromPem(privateKey),
    cluster: Buffer.alloc(32, 'cluster'),
    registerCount,
  };
}
