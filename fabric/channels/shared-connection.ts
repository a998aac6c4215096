/**
 * Lets the channels of a thread share one connection to each other orderer. At its start every channel asks all
 * others for their heights, and a TLS handshake costs far more than such a request.
 */
import { createHash, X509Certificate } from 'node:crypto';
import type { Client } from '@grpc/grpc-js';
import { empty } from '../../ledger/protobuf.ts';
import type { ClientTls } from '../settings/tls-files.ts';
import { connectToOrderer } from './orderer-connection.ts';

export type SharedConnection = {
  readonly client: Client;
  /** Of the own TLS certificate, to which requests are bound. Empty without TLS. */
  readonly certificateHash: Uint8Array;
  /** Call it after a failure. Later users then connect anew, and do not inherit gRPC's pause before a retry. */
  retire(): void;
  /** Each user calls it once. The last one closes the connection. */
  release(): void;
};

/** By address and TLS settings, so that channels which trust other authorities share nothing. */
const offered = new Map<string, { readonly connection: SharedConnection; users: number }>();

export function shareConnection(address: string, tls: ClientTls | undefined): SharedConnection {
  const key = JSON.stringify([address, tls]);
  const known = offered.get(key);
  if (known !== undefined) {
    known.users++;
    return known.connection;
  }
  const connection: SharedConnection = {
    certificateHash: tls
      ? createHash('sha256').update(new X509Certificate(tls.certificate).raw).digest()
      : empty,
    client: connectToOrderer(address, tls),
    retire() {
      if (offered.get(key) === entry) offered.delete(key);
    },
    release() {
      if (--entry.users > 0) return;
      connection.retire();
      connection.client.close();
    },
  };
  const entry = { connection, users: 1 };
  offered.set(key, entry);
  return connection;
}
