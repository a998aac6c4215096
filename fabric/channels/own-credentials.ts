/**
 * The identities and TLS certificates that this orderer has had since its start. The config of a
 * channel decides which of them are in force there.
 */
import { createPrivateKey } from 'node:crypto';
import type { Signer } from '../../ledger/crypto/crypto.ts';
import { identitySignerFromKey, signerFromKey } from '../../ledger/crypto/node.ts';
import { publicKeyId } from '../../ledger/crypto/public-key.ts';
import type { FabricConfig } from '../../ledger/fabric/config.ts';
import type { LocalIdentity } from './channel.ts';
import type { Credentials } from './thread-messages.ts';

/** An entry of a config. `identity`: its certificate, in PEM. */
type Listed = { readonly identity: string };

/** False for keys with which no consenter can vote. */
function hasKeyOf(
  { identity }: Listed,
  own: { readonly certificate: string } | undefined,
): boolean {
  const id = publicKeyId(identity);
  return id !== undefined && own !== undefined && publicKeyId(own.certificate) === id;
}

/** True if the config has a consenter with one of these certificates, or with another for its key. */
export function isListed(
  { consenters }: FabricConfig,
  credentials: readonly Credentials[],
): boolean {
  // Some channels list the TLS certificates of their orderers only.
  const own = credentials.flatMap(({ identity, clientTls }) => [identity, clientTls]);
  return consenters.some((consenter) => own.some((each) => hasKeyOf(consenter, each)));
}

/** For the thread of a channel. */
export class OwnCredentials {
  /** The newest last. */
  readonly #all: Credentials<LocalIdentity>[] = [];

  constructor(all: readonly Credentials[]) {
    for (const credentials of all) this.add(credentials);
  }

  add({ identity, clientTls }: Credentials): void {
    const signer = identitySignerFromKey(identity.privateKey);
    this.#all.push({ identity: { ...identity, signer }, clientTls });
  }

  get newest(): Credentials<LocalIdentity> {
    return this.#all.at(-1) as Credentials<LocalIdentity>;
  }

  /** Undefined if the consenter is another orderer. */
  signerOf(consenter: Listed): Signer | undefined {
    for (const { identity, clientTls } of this.#all) {
      if (hasKeyOf(consenter, identity)) return identity.signer;
      if (clientTls && hasKeyOf(consenter, clientTls))
        return signerFromKey(createPrivateKey(clientTls.privateKey));
    }
    return undefined;
  }
}
