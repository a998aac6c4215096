/**
 * The identities and TLS certificates that this orderer has had since its start. The config of a
 * channel decides which of them are in force there.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { attempt } from '../../base/attempt.ts';
import { identitySignerFromKey, signerFromKey } from '../../ledger/crypto/node.ts';
import type { FabricConfig } from '../../ledger/fabric/config.ts';
import { publicKeyId } from '../../ledger/public-key.ts';
import { findMissingNames } from '../../orderer/files/certificate-check.ts';
import type { OrdererSigner } from '../../orderer/signing/orderer-signer.ts';
import { type KeyDevice, signerInDevice } from '../hsm/key-device.ts';
import type { OrdererIdentity } from '../settings/local-msp.ts';
import type { ClientTls } from '../settings/tls-files.ts';

/** An identity in a form that can be sent to a thread. */
type SentIdentity = Omit<OrdererIdentity, 'signer'>;

/** What this orderer presents to others. */
export type Credentials<Identity = SentIdentity> = {
  readonly identity: Identity;
  /** Undefined: the orderers of this network use no TLS. */
  readonly clientTls?: ClientTls | undefined;
};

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

/**
 * True if a consenter has the names of this orderer, whatever its key: the common name and the hosts of
 * its TLS certificate, or without TLS those of its identity.
 */
export function isNamed(
  { consenters }: FabricConfig,
  { identity, clientTls }: Credentials,
): boolean {
  const own = new X509Certificate((clientTls ?? identity).certificate);
  const commonNameOf = ({ subject = '' }: X509Certificate) => /^CN=.*/m.exec(subject)?.[0];
  return consenters.some((consenter) => {
    const pem = clientTls ? consenter.clientTlsCertificate : consenter.identity;
    const listed = attempt(() => new X509Certificate(pem));
    if (listed === undefined || commonNameOf(listed) !== commonNameOf(own)) return false;
    return findMissingNames(own, listed).length === 0;
  });
}

/** For the thread of a channel. */
export class OwnCredentials {
  readonly #read: () => readonly Credentials[];
  readonly #device: KeyDevice | undefined;
  readonly #withSigners: Credentials<OrdererIdentity>[] = [];

  /** `read` returns a list that only grows, the newest last. `device` has the keys that the identities lack. */
  constructor(read: () => readonly Credentials[], device?: KeyDevice) {
    this.#device = device;
    this.#read = read;
  }

  get #all(): readonly Credentials<OrdererIdentity>[] {
    for (const { identity, clientTls } of this.#read().slice(this.#withSigners.length)) {
      const signer = identity.privateKey
        ? identitySignerFromKey(identity.privateKey)
        : signerInDevice(new X509Certificate(identity.certificate), this.#device);
      this.#withSigners.push({ identity: { ...identity, signer }, clientTls });
    }
    return this.#withSigners;
  }

  readonly isSelf = (consenter: Listed): boolean => this.signerOf(consenter) !== undefined;

  get newest(): Credentials<OrdererIdentity> {
    return this.#all.at(-1) as Credentials<OrdererIdentity>;
  }

  /** Undefined if the consenter is another orderer. */
  signerOf(consenter: Listed): OrdererSigner | undefined {
    for (const { identity, clientTls } of this.#all) {
      if (hasKeyOf(consenter, identity)) return identity.signer;
      if (clientTls && hasKeyOf(consenter, clientTls)) return this.#tlsSigner(clientTls);
    }
    return undefined;
  }

  /** A TLS key is always a file. But peers get no block without the identity, so it votes only while that can sign. */
  #tlsSigner({ privateKey }: ClientTls): OrdererSigner {
    const signer = signerFromKey(createPrivateKey(privateKey));
    if (this.#device === undefined) return signer;
    const findProblem = () => this.newest.identity.signer.device?.problem;
    return {
      ...signer,
      device: {
        get problem() {
          return findProblem();
        },
      },
    };
  }
}
