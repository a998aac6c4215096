/**
 * A snapshot: the state after a block, with the signature of the gateway that wrote it.
 *
 *     "VZS1" · chunks, each after its length · length 0 · creator · signature
 *
 * One with raised limits begins with "VZS2", so that gateways of version 0.2 name the reason for which
 * they cannot use it.
 *
 * The first chunk has the hash of block 0, the height, the hash of the newest block, and all config
 * blocks. The others are those of `state/snapshot.ts`. `SnapshotDigests` says what is signed, and
 * what gateways compare.
 */

import { createHash } from 'node:crypto';
import { type FileHandle, open } from 'node:fs/promises';
import type { Readable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { replaceFile } from '../../base/io/durable-write.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { JuteReader, JuteWriter } from '../../ledger/coordination/jute.ts';
import type { Crypto, Signer } from '../../ledger/crypto-interface.ts';
import { parseSerializedIdentity } from '../../ledger/envelope.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { readAnchor } from '../../ledger/verify/anchor.ts';
import { auditBlocks, readGenesis } from '../../ledger/verify/audit.ts';
import { isOrdererIdentity } from '../state/apply.ts';
import { areDefaultLimits } from '../state/limits.ts';
import { addNodes, decodeState, encodeState } from '../state/snapshot.ts';
import type { State } from '../state/state.ts';
import { AppliedChain, type ChainPosition } from './applied-chain.ts';

/**
 * Both in hex. Each orderer puts other signatures into the certificate of a config block, so the files of two correct
 * gateways differ, although they have the same tree.
 */
export type SnapshotDigests = {
  /** SHA-256 of all chunks with their lengths. The writer signs it. Gateways up to version 0.4 show this one. */
  readonly signedDigest: string;
  /**
   * The same with an empty list of config blocks, so it is equal at all correct gateways. The hash of the
   * newest block still determines the configs.
   */
  readonly digest: string;
};

/** The start of the first chunk: its length, the hash of block 0, the height, and the hash of the newest block. */
const positionBytes = 4 + (4 + 32) + 8 + (4 + 32);

export class SnapshotHash {
  /** The first bytes that were added. */
  readonly position = Buffer.alloc(positionBytes);
  readonly #signed = createHash('sha256');
  readonly #compared = createHash('sha256');
  #length = 0;

  /** Takes the chunks with their lengths, divided at any places. */
  add(bytes: Uint8Array): void {
    const start = this.#length;
    this.#length += bytes.length;
    this.#signed.update(bytes);
    if (start < positionBytes) {
      this.position.set(bytes.subarray(0, positionBytes - start), start);
      if (this.#length < positionBytes) return;
      const withoutConfigs = new JuteWriter().raw(this.position.subarray(4)).int(0).finish();
      this.#compared.update(new JuteWriter().buffer(withoutConfigs).finish());
    }
    const firstChunkEnd = Math.max(positionBytes, 4 + this.position.readUInt32BE());
    this.#compared.update(bytes.subarray(Math.max(0, firstChunkEnd - start)));
  }

  get digests(): SnapshotDigests {
    return {
      signedDigest: this.#signed.copy().digest('hex'),
      digest: this.#compared.copy().digest('hex'),
    };
  }
}

/** What a gateway trusts, and how it signs. */
export type Credentials = {
  readonly crypto: Crypto;
  /** Block 0. */
  readonly genesis: Uint8Array;
  readonly signer: Signer;
  /** msp.SerializedIdentity of the signer. */
  readonly creator: Uint8Array;
};

export const magicBytes = 4;
export const magicPattern = /^VZS[12]$/;
const magicOf = ({ limits }: State): string => (areDefaultLimits(limits) ? 'VZS1' : 'VZS2');
const signedBytes = ({ signedDigest }: SnapshotDigests): Uint8Array =>
  Buffer.concat([
    Buffer.from('verbatim/coordination-snapshot/1'),
    Buffer.from(signedDigest, 'hex'),
  ]);

export function isSnapshotSignature(
  crypto: Crypto,
  creator: Uint8Array,
  digests: SnapshotDigests,
  signature: Uint8Array,
): boolean {
  const key = crypto.publicKey(parseSerializedIdentity(creator)?.idBytes ?? '');
  return key?.verify(signedBytes(digests), signature) ?? false;
}

export type EncodedSnapshot = {
  /** The bytes of the file. They are encoded during the iteration, which is possible only once. */
  readonly parts: Iterable<Uint8Array>;
  /** Call after the iteration of `parts` has ended. */
  digests(): SnapshotDigests;
};

/** Writes the state as it is at the time of this call. Resolves to the digest in hex. */
export async function writeSnapshot(
  file: string,
  appliedChain: AppliedChain,
  credentials: Credentials,
): Promise<string> {
  const { parts, digests } = encodeSnapshot(appliedChain, credentials);
  await storeSnapshot(file, parts);
  return digests().digest;
}

/** The state as it is at the time of this call. */
export function encodeSnapshot(
  { head, configBlocks, state }: AppliedChain,
  { crypto, genesis, signer, creator }: Credentials,
): EncodedSnapshot {
  const position = new JuteWriter().buffer(readAnchor(crypto, genesis).genesis.hash);
  position.long(head.height).buffer(head.tip);
  position.list(configBlocks, (writer, block) => writer.buffer(block));
  const chunks = [[position.finish()], encodeState(state)];
  const magic = magicOf(state);
  const hash = new SnapshotHash();
  function* encodeFile(): Generator<Uint8Array> {
    yield Buffer.from(magic);
    for (const part of chunks) {
      for (const chunk of part) {
        const bytes = new JuteWriter(4 + chunk.length).buffer(chunk).finish();
        hash.add(bytes);
        yield bytes;
      }
    }
    const signature = signer.sign(signedBytes(hash.digests));
    yield new JuteWriter().int(0).buffer(creator).buffer(signature).finish();
  }
  return { parts: encodeFile(), digests: () => hash.digests };
}

/** Resolves to the digest in hex. It yields between the parts, so that clients are served meanwhile. */
export async function computeDigest(snapshot: EncodedSnapshot): Promise<string> {
  for (const _ of snapshot.parts) await nextTurn();
  return snapshot.digests().digest;
}

/** A crash leaves no file with this name, or a complete one. Other gateways may write the same file. */
export const storeSnapshot = (file: string, content: Iterable<Uint8Array> | Readable) =>
  replaceFile(file, content, 0o600);

/**
 * Throws an Error with the reason unless the file is an intact snapshot of a trusted gateway. `position`: its
 * place in the chain, if that is known. It replaces the config blocks in the file, which no other gateway has compared.
 */
export function readSnapshot(
  file: string,
  credentials: Credentials,
  position?: ChainPosition,
): Promise<SnapshotDigests & { readonly appliedChain: AppliedChain }> {
  return readChunks(file, async (magic, chunks) => {
    if (!magicPattern.test(magic))
      throw new Error('the file is not a snapshot of a gateway, or one of a later version');
    const first = await chunks.nextHashed();
    const { head, configBlocks } = position ?? readPosition(first, credentials);
    const state = decodeState(await chunks.nextHashed());
    if (state === undefined || magicOf(state) !== magic) throw new Error(damaged);
    for (let chunk = await chunks.nextHashed(); chunk.length > 0; chunk = await chunks.nextHashed())
      if (!addNodes(state, chunk)) throw new Error(damaged);
    const { digests } = chunks.hash;
    const [creator, signature] = [await chunks.next(), await chunks.next()];
    if (!isSnapshotSignature(credentials.crypto, creator, digests, signature))
      throw new Error(damaged);
    if (!equalBytes(creator, credentials.creator) && !isListedGateway(head.config, creator))
      throw new Error(
        'the snapshot was signed with a key that the channel does not list as a client',
      );
    const appliedChain = new AppliedChain(credentials.crypto, head, configBlocks, state);
    return { appliedChain, ...digests };
  });
}

/** Reads only the first chunk. Throws an Error unless the file begins like a snapshot of this chain. */
export const readSnapshotPosition = (file: string, credentials: Credentials) =>
  readChunks(file, async (_, chunks) => readPosition(await chunks.next(), credentials));

async function readChunks<T>(
  file: string,
  read: (magic: string, chunks: ChunkReader) => Promise<T>,
) {
  const handle = await open(file, 'r');
  try {
    const chunks = new ChunkReader(handle, (await handle.stat()).size);
    return await read((await chunks.read(magicBytes)).toString('latin1'), chunks);
  } finally {
    await handle.close();
  }
}

const damaged = 'the snapshot is damaged';

export const isListedGateway = (config: ChannelConfig, creator: Uint8Array): boolean =>
  config.writers.some((writer) => equalBytes(writer, creator)) &&
  !isOrdererIdentity(config, creator);

/** Verifies each config block under the one before it. */
function readPosition(chunk: Uint8Array, { crypto, genesis }: Credentials) {
  const reader = new JuteReader(chunk);
  const [genesisHash, height, tip] = [reader.buffer(), reader.long(), reader.buffer()];
  const configBlocks: Uint8Array[] = reader.list(() => reader.buffer());
  if (!reader.isValid) throw new Error(damaged);
  const { head, hash } = readGenesis(crypto, readAnchor(crypto, genesis).genesis.bytes);
  if (!equalBytes(hash, genesisHash)) throw new Error('the snapshot is of another chain');
  const audited = auditBlocks(crypto, head, configBlocks);
  if (typeof audited === 'string') throw new Error(damaged);
  return { head: { height, tip, config: audited.config }, configBlocks };
}

class ChunkReader {
  readonly hash = new SnapshotHash();
  readonly #handle: FileHandle;
  #remaining: number;

  constructor(handle: FileHandle, size: number) {
    this.#handle = handle;
    this.#remaining = size;
  }

  async read(length: number): Promise<Buffer> {
    if (length < 0 || length > this.#remaining) throw new Error(damaged);
    this.#remaining -= length;
    const { buffer, bytesRead } = await this.#handle.read(Buffer.allocUnsafe(length), 0, length);
    if (bytesRead < length) throw new Error(damaged);
    return buffer;
  }

  async next(): Promise<Buffer> {
    return this.read((await this.read(4)).readInt32BE());
  }

  /** The empty chunk at the end is not hashed. */
  async nextHashed(): Promise<Buffer> {
    const chunk = await this.next();
    if (chunk.length === 0) return chunk;
    this.hash.add(new JuteWriter(4).int(chunk.length).finish());
    this.hash.add(chunk);
    return chunk;
  }
}
