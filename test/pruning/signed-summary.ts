/** Chains that have summaries, and the summaries that their consenters would sign. */
import { nodeCrypto as crypto } from '../../ledger/crypto/node.ts';
import type { ChainHead } from '../../ledger/verify/audit.ts';
import {
  completeDraft,
  createDraft,
  type Draft,
  encodeStatement,
  type Summary,
} from '../../orderer/pruning/summary.ts';
import { SignedChain } from '../support/signed-chain.ts';
import { toNewBlock } from '../support/unsigned-chain.ts';

export const hardened = { pruning: 'allowed', strictBlocks: true, hardened: true } as const;

/** Four consenters, a window of 8, and 40 blocks with one envelope each. */
export function createChain(duplicateWindow = 4): SignedChain {
  const chain = new SignedChain(4, 0, {
    ...hardened,
    window: 8,
    blockEnvelopesMax: 4,
    duplicateWindow,
  });
  while (chain.height < 40) chain.extend('data');
  return chain;
}

/** The height is above the newest config block. */
export const headOf = ({ blocks, config }: SignedChain, height: number): ChainHead => ({
  config,
  height,
  tip: toNewBlock(blocks[height - 1]!).headerHash,
});

/** It has the IDs of the eight blocks below this height. */
export function draftOf(chain: SignedChain, height: number): Promise<Draft> {
  const blocks = chain.blocks.slice(height - 8, height).map((block) => toNewBlock(block));
  return createDraft(crypto, headOf(chain, height), blocks, new Uint8Array(0));
}

export function sign({ signers }: SignedChain, draft: Draft, positions = [0, 1, 2]): Summary {
  const signed = encodeStatement(draft);
  return completeDraft(draft, new Map(positions.map((at) => [at, signers[at]!.sign(signed)])));
}

/** As a source serves these bytes, whatever height is asked for. */
export const serve =
  ({ bytes }: Pick<Summary, 'bytes'>) =>
  async (_above: number, offset: number, bytesMax: number) =>
    bytes.subarray(offset, offset + bytesMax);
