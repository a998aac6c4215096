/**
 * Accepts key connections (`api/formats/key-certificate.ts`) at the port of the API, whether that has TLS or not. Any key
 * completes the handshake. `api/access/` decides what it may do.
 */

import { constants, X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { attempt } from '../../base/attempt.ts';
import { oncePerObject } from '../../base/per-object.ts';
import { type KeyIdentity, keyProtocols, readAttachment } from '../formats/key-certificate.ts';
import {
  type Accept,
  createTlsAcceptor,
  handshakeRecord,
  type TlsCredentials,
  type TlsRules,
} from './tls-handshakes.ts';

/** The key that a client has proved. The attachment of its certificate is only a claim. */
export type ProvedKey = {
  readonly id: string;
  readonly pem: string;
  readonly attachment: Uint8Array | undefined;
};

export type KeyAcceptorOptions = {
  /** The keys of this orderer. Each stays the same object until it changes. */
  readonly getKeys: () => readonly KeyIdentity[];
  readonly getTls: (() => TlsCredentials) | undefined;
  readonly timeoutMs: number;
  readonly onConnection: Accept;
  /** Gets all other connections, with the bytes that were read. */
  readonly onOther: Accept;
};

const recordHeaderBytes = 5;
const recordBytesMax = 1 << 14;
const provedKeys = new WeakMap<Socket, ProvedKey>();

/** Undefined unless this is a key connection. */
export const provedKeyOf = (socket: Socket): ProvedKey | undefined => provedKeys.get(socket);

const rules: TlsRules = {
  options: {
    requestCert: true,
    minVersion: 'TLSv1.3',
    ALPNProtocols: ['http/1.1'],
    // A ticket would contain the client's certificate, which may be too large for it.
    secureOptions: constants.SSL_OP_NO_TICKET,
  },
  admit(socket) {
    const key = attempt(() => readProvedKey(socket));
    if (key !== undefined) provedKeys.set(socket, key);
    return key !== undefined;
  },
  onFailure() {},
};

/** The key comes from OpenSSL's parser, because that is the one with which the handshake was verified. */
function readProvedKey(socket: TLSSocket): ProvedKey {
  const { raw } = socket.getPeerCertificate();
  const { publicKey } = new X509Certificate(raw);
  return {
    id: publicKey.export({ type: 'spki', format: 'der' }).toString('hex'),
    pem: publicKey.export({ type: 'spki', format: 'pem' }).toString(),
    attachment: readAttachment(raw),
  };
}

export function createKeyAcceptor(options: KeyAcceptorOptions): Accept {
  const { getKeys, getTls, timeoutMs, onConnection, onOther } = options;

  /** The hello is searched and not parsed: whoever has such a name elsewhere in it could have offered it as well. */
  function selectCertificate(hello: Buffer): KeyIdentity | TlsCredentials | undefined {
    if (hello.includes(keyProtocols.certified)) return getTls?.();
    if (!hello.includes(keyProtocols.bare)) return undefined;
    const keys = getKeys();
    return keys.find(({ id }) => hello.includes(keyProtocols.bare + id)) ?? keys[0];
  }

  const acceptorOf = oncePerObject((shown: KeyIdentity | TlsCredentials): Accept => {
    const credentials = { ...shown, clientCa: undefined, rules };
    return createTlsAcceptor({ getCredentials: () => credentials, timeoutMs, onConnection });
  });

  return (socket) =>
    peekHello(socket, timeoutMs, (hello) => {
      const shown = hello && selectCertificate(hello);
      (shown === undefined ? onOther : acceptorOf(shown))(socket);
      socket.resume();
    });
}

/** True if the unread bytes of a paused socket may be those of TLS. */
export function hasUnreadHello(socket: Socket): boolean {
  if (socket.readableLength === 0) return false;
  const unread: Buffer = socket.read();
  socket.unshift(unread);
  return unread[0] === handshakeRecord;
}

/** Reads the first record of TLS, and puts it back. `hello` is undefined for another protocol. */
function peekHello(socket: Socket, timeoutMs: number, onRead: (hello?: Buffer) => void): void {
  let bytes: Buffer = Buffer.alloc(0);
  const close = (): void => void socket.destroy();
  const timer = setTimeout(close, timeoutMs);
  const stopTimer = (): void => clearTimeout(timer);
  const onData = (chunk: Buffer): void => {
    bytes = Buffer.concat([bytes, chunk]);
    const length = bytes.length < recordHeaderBytes ? 0 : bytes.readUInt16BE(3);
    const isHello = bytes[0] === handshakeRecord && length <= recordBytesMax;
    if (isHello && bytes.length < recordHeaderBytes + length) return;
    stopTimer();
    socket.off('data', onData).off('error', close).off('end', close).off('close', stopTimer);
    socket.pause().unshift(bytes);
    onRead(isHello ? bytes : undefined);
  };
  socket.on('data', onData).on('error', close).on('end', close).on('close', stopTimer).resume();
}
