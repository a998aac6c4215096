/**
 * Reads the chains of all orderers over HTTP, and passes them to the invariant checker of the
 * simulation, which has its own block parser.
 */
import { createPrivateKey, createPublicKey, verify } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { apiUrl, genesisFile, type Network, ordererHome } from '../../cli/network/home.ts';
import { channelConfig } from '../../ledger/config/config.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { InvariantChecker } from '../simulation/invariant-checker.ts';
import { hash, readBlock } from '../support/block-reader.ts';

export class ServedChains {
  readonly #urls: readonly string[];
  readonly #genesis: Buffer;
  readonly #checker: InvariantChecker;
  /** Number of blocks that were read, by orderer. */
  readonly #blocksRead: number[];

  constructor(network: Network) {
    const ids = network.orderers;
    const keys = ids.map((id) =>
      createPublicKey(
        createPrivateKey(readFileSync(join(ordererHome(network.home, id), 'key.pem'))),
      ),
    );
    this.#urls = ids.map((id) => apiUrl(network, id));
    this.#genesis = readFileSync(genesisFile(network.home));
    this.#blocksRead = ids.map(() => 0);
    this.#checker = new InvariantChecker({
      genesis: Buffer.from(readBlock(this.#genesis).headerHash, 'hex'),
      orderers: ids.length,
      faulty: new Set(),
      acceptsUnsent: false,
      config: {
        members: [...ids.keys()],
        duplicateWindow: Number.POSITIVE_INFINITY,
        faultModel: channelConfig(nodeCrypto, this.#genesis).faultModel.name,
        fastPath: false,
        isSignedBy: (orderer, message, signature) =>
          keys[orderer] !== undefined && verify(null, message, keys[orderer], signature),
      },
    });
  }

  get height(): number {
    return this.#checker.height;
  }

  /** Call with each envelope before it is submitted. Blocks must have no others. */
  readonly onSent = (envelope: Uint8Array): void =>
    this.#checker.onEnvelopeSubmitted(envelope, hash(envelope));

  /** Reads an orderer's chain from block 0 again: it may have lost its ledger. */
  rereadFrom0(id: number): void {
    this.#blocksRead[id - 1] = 0;
  }

  /**
   * Waits until all orderers have the current height, and reads their new blocks. Returns all
   * errors, including certified envelopes that are in no block.
   */
  async findViolations(certified: readonly Uint8Array[]): Promise<string[]> {
    const expected = certified.map((envelope) => hash(envelope));
    const heights = await Promise.all(
      this.#urls.map(async (url) => (await get(`${url}/v1/chain`)).headers.get('verbatim-height')),
    );
    const height = Math.max(...heights.map(Number));
    await Promise.all(this.#urls.map((url, index) => this.#readUpTo(height, url, index)));
    const lost = expected.filter((envelope) => !this.#checker.isCertified(envelope));
    return [...this.#checker.violations, ...lost.map((envelope) => `${envelope} is in no block`)];
  }

  async #readUpTo(height: number, url: string, index: number): Promise<void> {
    await get(`${url}/v1/chain?minHeight=${height}&timeout=120`);
    for (let number = this.#blocksRead[index]!; number < height; number++) {
      const response = await get(`${url}/v1/blocks/${number}`, 'application/octet-stream');
      const block = Buffer.from(await response.arrayBuffer());
      if (number > 0) this.#checker.onBlockAppended(index, block);
      else if (block.equals(this.#genesis)) this.#checker.onLedgerOpened(index, 1);
      else throw new Error(`${url} has another block 0`);
    }
    this.#blocksRead[index] = height;
  }
}

async function get(url: string, accept = 'application/json'): Promise<Response> {
  const response = await fetch(url, { headers: { accept } });
  if (!response.ok) throw new Error(`${url}: ${await response.text()}`);
  return response;
}
