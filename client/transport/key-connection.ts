/**
 * Opens key connections (`api/formats/key-certificate.ts`), for orderers, commands and gateways. The proof of a key holds for one
 * connection, so unlike a token, the orderer that gets it cannot use it at another one.
 */
import { createHmac, randomUUID, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { isIP, Socket } from 'node:net';
import { connect, type TLSSocket } from 'node:tls';
import {
  encodeKeyCertificate,
  type KeyIdentity,
  keyProtocols,
} from '../../api/formats/key-certificate.ts';
import type { AddressGuard } from '../../base/address-guard.ts';
import { attempt } from '../../base/attempt.ts';
import { signerFromPem } from '../../ledger/crypto/node.ts';
import { privateKeyPemOfSeed } from '../../ledger/ed25519-seed.ts';
import { publicKeyId } from '../../ledger/public-key.ts';
import type { Fetch } from './fetch.ts';
import { createSocketFetch } from './node-fetch.ts';

export type KeyCredentials = {
  readonly identity: KeyIdentity;
  /** With this, the server of an `https` URL needs a certificate of these CAs, or of those that Node trusts. */
  readonly certified?: { readonly ca?: string | undefined } | undefined;
  /** For addresses from the chain. */
  readonly guard?: AddressGuard | undefined;
  /** A `publicKeyId`. With it, `createKeyFetch` sends requests only to a server that proves that key. */
  readonly serverKey?: string | undefined;
};

/** Clients in Node do not send a token that begins like this, and prove `identityOfToken` instead. */
export const keyTokenPrefix = 'vbk_';

const handshakeTimeoutMs = 10_000;

/** `key`: a private key as PEM. */
export function createKeyIdentity(key: string, attachment?: Uint8Array): KeyIdentity {
  const signer = signerFromPem(key);
  const certificate = new X509Certificate(encodeKeyCertificate(signer, attachment)).toString();
  return { id: publicKeyId(signer.publicKeyPem)!, key, certificate };
}

/**
 * Undefined for an ordinary token. The token is the message of the HMAC, because a long key would be replaced by its
 * hash, which the orderers know.
 */
export function identityOfToken(token: string | undefined): KeyIdentity | undefined {
  if (!token?.startsWith(keyTokenPrefix)) return undefined;
  const seed = createHmac('sha256', 'verbatim/token-key/1').update(token).digest();
  return createKeyIdentity(privateKeyPemOfSeed(seed));
}

export const createRandomIdentity = (): KeyIdentity =>
  identityOfToken(keyTokenPrefix + randomUUID())!;

/** `more`: further options of the socket. `serverKey` is only asked for here, and the caller compares it. */
export function connectByKey(
  { protocol, hostname, port }: Pick<URL, 'protocol' | 'hostname' | 'port'>,
  { identity, certified, guard, serverKey = '' }: KeyCredentials,
  more: object = {},
): Socket {
  const host = hostname.replace(/^\[|\]$/g, '');
  const refusal = guard?.check(host);
  if (refusal !== undefined) return new Socket().destroy(refusal);
  const isCertified = certified !== undefined && protocol === 'https:';
  return connect({
    ...more,
    host,
    port: Number(port || (protocol === 'https:' ? 443 : 80)),
    ...(!isIP(host) && { servername: host }),
    ...(guard && { lookup: guard.lookup }),
    key: identity.key,
    cert: identity.certificate,
    ca: isCertified ? certified.ca : [],
    rejectUnauthorized: isCertified,
    minVersion: 'TLSv1.3',
    ALPNProtocols: [
      isCertified ? keyProtocols.certified : keyProtocols.bare + serverKey,
      'http/1.1',
    ],
  }).setNoDelay(true);
}

function serverKeyOf(socket: TLSSocket): string {
  const { publicKey } = new X509Certificate(socket.getPeerCertificate().raw);
  return publicKey.export({ type: 'spki', format: 'der' }).toString('hex');
}

export function createKeyFetch(credentials: KeyCredentials): Fetch {
  const { serverKey } = credentials;
  return createSocketFetch(async (url) => {
    const socket = connectByKey(url, credentials).on('error', () => {});
    const onTimeout = () =>
      socket.destroy(
        Object.assign(new Error('the handshake has timed out'), {
          code: 'ETIMEDOUT',
          syscall: 'connect',
        }),
      );
    const timer = setTimeout(onTimeout, handshakeTimeoutMs).unref();
    await once(socket, 'secureConnect').finally(() => clearTimeout(timer));
    if (serverKey === undefined || attempt(() => serverKeyOf(socket as TLSSocket)) === serverKey)
      return socket;
    socket.destroy();
    throw Object.assign(new Error('it has another key than the channel config lists'), {
      code: 'OTHER_KEY',
    });
  });
}

/** Sends a request in one way after the other, until the orderer accepts the credentials. */
export function firstAccepted(ways: readonly Fetch[]): Fetch {
  return async (url, init) => {
    for (const way of ways) {
      const response = await way(url, init);
      if (way === ways.at(-1) || response.status !== 401) return response;
      await response.body?.cancel().catch(() => {});
    }
    throw new Error('the key of the orderer on this machine cannot be read');
  };
}
