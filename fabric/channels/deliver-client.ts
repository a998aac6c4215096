/**
 * Reads the chain of another orderer through its Deliver service, also of Fabric's own orderers. The
 * caller verifies the blocks.
 */

import { createHash, X509Certificate } from 'node:crypto';
import { type Call, type Client, status as codes, type ServiceError } from '@grpc/grpc-js';
import { parseBlockHeader } from '../../ledger/block.ts';
import { headerTypes } from '../../ledger/envelope.ts';
import { concat, empty, FieldReader, getBytes, getUint, uintField } from '../../ledger/protobuf.ts';
import { proto } from '../../ledger/protobuf-fields.ts';
import type { BlockHeader } from '../../ledger/types.ts';
import type { RemoteChain } from '../../orderer/reconfiguration/chain-follower.ts';
import { randomNonce } from '../../orderer/runtime/nonces.ts';
import { cannotSign, type Purpose, withSignatures } from '../../orderer/signing/orderer-signer.ts';
import type { OrdererIdentity } from '../settings/local-msp.ts';
import type { ClientTls } from '../settings/tls-files.ts';
import { connectToOrderer } from './orderer-connection.ts';
import { signEnvelope } from './own-envelope.ts';
import { restoreCertificate } from './peer-signature.ts';
import { encodeSeekRange, type SeekBound } from './seek-info.ts';

type DeliverClientOptions = {
  /** Host and port, as in the endpoints of the channel config. */
  readonly address: string;
  readonly channel: string;
  /** Signs the requests. Its organisation must be a reader of the channel. */
  readonly identity: OrdererIdentity;
  /** Undefined: without TLS. */
  readonly tls: ClientTls | undefined;
  /** True for a peer, which has the same service under another name. */
  readonly isPeer?: boolean;
};

/** A request for new blocks ends after this time without one. */
const longPollMs = 20_000;
/** Enough for a full response over a slow connection. */
const responseTimeoutMs = 30_000;
/** An orderer tries for a second to rule out newer blocks. */
const confirmationTimeoutMs = 3_000;

const paths = { orderer: '/orderer.AtomicBroadcast/Deliver', peer: '/protos.Deliver/Deliver' };
const raw = (message: Uint8Array): Buffer => Buffer.from(message);

/** Fields of orderer.SeekInfo. */
const failIfNotReady = uintField(proto.SeekInfo.behavior, 1);
const bestEffort = uintField(proto.SeekInfo.errorResponse, 1);
const headersOnly = uintField(proto.SeekInfo.contentType, 1);

export class DeliverClient implements RemoteChain {
  readonly name: string;
  readonly #options: DeliverClientOptions;
  readonly #connection: SharedConnection;
  readonly #calls = new Set<Call>();
  #isClosed = false;

  constructor(options: DeliverClientOptions) {
    const { address, tls } = options;
    this.name = address;
    this.#options = options;
    this.#connection = shareConnection(address, tls);
  }

  async height(knownHeight: number): Promise<number> {
    const height = await this.#heightAfter(['newest', 'newest'], responseTimeoutMs);
    if (height === undefined) throw new Error(`${this.name} has no blocks`);
    if (height > knownHeight) return height;
    return (await this.#heightAfter([height, height], longPollMs)) ?? height;
  }

  /** An orderer denies a block, unless asked with best effort, only when it has all certified ones. */
  async confirmedHeight(): Promise<number> {
    const range = [Number.MAX_SAFE_INTEGER, Number.MAX_SAFE_INTEGER] as const;
    // Any reader of a follower can cause this question.
    const status = await this.#seek(
      range,
      failIfNotReady,
      confirmationTimeoutMs,
      () => false,
      'claim',
    );
    if (status !== 404) throw new Error(`${this.name} has not confirmed its height`);
    return this.height(-1);
  }

  async blocks(from: number, countMax: number, bytesMax: number): Promise<readonly Uint8Array[]> {
    const blocks: Uint8Array[] = [];
    let bytes = 0;
    const range = [from, from + countMax - 1] as const;
    const options = concat([failIfNotReady, bestEffort]);
    await this.#seek(range, options, responseTimeoutMs, (block) => {
      bytes += block.length;
      if (bytes <= bytesMax) blocks.push(restoreCertificate(block));
      return bytes < bytesMax;
    });
    if (blocks.length === 0 && bytes > 0)
      throw new Error(`${this.name} sent a block that is larger than ${bytesMax} bytes`);
    return blocks;
  }

  /**
   * The headers of these blocks, `to` exclusive; only the first ones if the orderer is slow. Orderers
   * of Fabric 2.5 send the whole blocks.
   */
  async headers(from: number, to: number): Promise<readonly BlockHeader[]> {
    const headers: BlockHeader[] = [];
    const range = [from, to - 1] as const;
    const options = concat([failIfNotReady, bestEffort, headersOnly]);
    await this.#seek(range, options, responseTimeoutMs, (block) => {
      const header = parseBlockHeader(block);
      if (header === undefined) return false;
      // A copy, because the views would keep the whole block in memory.
      const { number, previousHash, dataHash } = header;
      headers.push({
        number,
        previousHash: Uint8Array.from(previousHash),
        dataHash: Uint8Array.from(dataHash),
      });
      return headers.length < to - from;
    });
    return headers;
  }

  /** Aborts pending requests. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    // If a call is cancelled in the turn in which it began, gRPC leaves its stream open, and so the connection.
    setImmediate(() => {
      for (const call of this.#calls) call.cancel();
      this.#connection.release();
    });
  }

  /** Height of the chain that ends with the requested block; undefined if it did not arrive in time. */
  async #heightAfter(
    range: readonly [SeekBound, SeekBound],
    timeoutMs: number,
  ): Promise<number | undefined> {
    let height: number | undefined;
    await this.#seek(range, concat([bestEffort, headersOnly]), timeoutMs, (block) => {
      height = getUint(getBytes(block, proto.Block.header), proto.BlockHeader.number) + 1;
      return false;
    });
    return height;
  }

  /**
   * Calls `onBlock` with each block of a range until it returns false, or the orderer has no more.
   * Resolves to the status, if the orderer has sent one. Rejects if it refuses the request.
   */
  async #seek(
    [start, stop]: readonly [SeekBound, SeekBound],
    options: Uint8Array,
    timeoutMs: number,
    onBlock: (block: Uint8Array) => boolean,
    purpose: Purpose = 'request',
  ): Promise<number | undefined> {
    const { channel, identity, isPeer } = this.#options;
    const { client, certificateHash, retire } = this.#connection;
    const headers = {
      type: headerTypes.deliverSeekInfo,
      channel,
      tlsCertificateHash: certificateHash,
      data: concat([encodeSeekRange(start, stop), options]),
      timestampMs: Date.now(),
      nonce: randomNonce(24),
    };
    const sign = () =>
      withSignatures(
        (toSigner) => signEnvelope({ ...identity, signer: toSigner(identity.signer) }, headers),
        purpose,
      );
    const request = this.#isClosed ? undefined : await sign();
    if (this.#isClosed) throw new Error(`${this.name}: the client is closed`);
    if (request === undefined) throw new Error(`${this.name} was not asked: ${cannotSign}`);
    const path = isPeer ? paths.peer : paths.orderer;
    const call = client.makeBidiStreamRequest(path, raw, (message) => message, {
      deadline: Date.now() + timeoutMs,
    });
    this.#calls.add(call);
    call.on('status', () => this.#calls.delete(call));
    return new Promise((resolve, reject) => {
      call.on('data', (message: Buffer) => {
        const response = new FieldReader(message);
        // The block gets memory of its own: it may be transferred to another thread.
        if (
          response.number === proto.DeliverResponse.block &&
          onBlock(Uint8Array.from(response.view))
        )
          return;
        call.cancel();
        const status =
          response.number === proto.DeliverResponse.status ? response.value : undefined;
        if (status === undefined || status === 200 || status === 404) resolve(status);
        else reject(new Error(`${this.name} answered with status ${status}`));
      });
      call.on('error', ({ code, details }: ServiceError) => {
        if (code !== codes.CANCELLED) retire();
        if (code === codes.DEADLINE_EXCEEDED) resolve(undefined);
        else reject(new Error(`${this.name}: ${details}`));
      });
      call.on('end', () => resolve(undefined));
      call.write(request);
    });
  }
}

type SharedConnection = {
  readonly client: Client;
  /** Of the own TLS certificate, to which requests are bound. Empty without TLS. */
  readonly certificateHash: Uint8Array;
  /** Call it after a failure. Later users then connect anew, and do not inherit gRPC's pause before a retry. */
  retire(): void;
  /** Each user increases this number, and later calls `release` once. The last one closes the connection. */
  users: number;
  release(): void;
};

/** By address and TLS settings, so that channels which trust other authorities share nothing. */
const offered = new Map<string, SharedConnection>();

/**
 * Lets the channels of a thread share one connection to each other orderer. At its start every channel asks all
 * others for their heights, and a TLS handshake costs far more than such a request.
 */
function shareConnection(address: string, tls: ClientTls | undefined): SharedConnection {
  const key = JSON.stringify([address, tls]);
  const connection: SharedConnection = offered.get(key) ?? {
    users: 0,
    certificateHash: tls
      ? createHash('sha256').update(new X509Certificate(tls.certificate).raw).digest()
      : empty,
    client: connectToOrderer(address, tls),
    retire() {
      if (offered.get(key) === connection) offered.delete(key);
    },
    release() {
      if (--connection.users > 0) return;
      connection.retire();
      connection.client.close();
    },
  };
  connection.users++;
  offered.set(key, connection);
  return connection;
}
