/**
 * A claim is what an orderer says about its chain, signed together with a nonce of the reader. So another
 * orderer can pass it on, but can neither change it, nor replay it, nor answer under that number.
 */
import { toBase64, toHex } from '../base/text.ts';
import type { Crypto, Signer } from './crypto-interface.ts';
import { toUtf8 } from './protobuf.ts';

/** In the form of the REST interface, whose schema describes the members. */
export type Claim = {
  readonly id: number;
  readonly height: string;
  readonly tip: string;
  readonly oldest: string;
  readonly lastConfigBlock: string;
  readonly history: string;
  readonly address: string;
  readonly signature: string;
};

/** No other signed message begins with this prefix. Only the last field can contain a space. */
export function claimMessage(nonce: string, claim: Omit<Claim, 'signature'>): Uint8Array {
  const { id, height, tip, oldest, lastConfigBlock, history, address } = claim;
  const fields = [nonce, id, height, tip, oldest, lastConfigBlock, history, address];
  return toUtf8(`verbatim/claim/1 ${fields.join(' ')}`);
}

/**
 * The history is a digest of all config blocks of a chain, and is empty before block 0. The hash of the newest
 * config would not do: it does not cover the signatures, so a forger could sign that block after a config of its own.
 */
export const extendHistory = ({ sha256 }: Crypto, history: string, hash: Uint8Array): string =>
  toHex(sha256(toUtf8(history), hash));

type ConfigName = { readonly block: number; readonly hash: Uint8Array };

type ClaimedChain = {
  readonly height: number;
  readonly tip: Uint8Array;
  readonly oldest: number;
  /** All configs below `height`, ascending. */
  readonly configs: readonly ConfigName[];
  readonly address: string;
};

/** By the newest config. The count changes when a damaged config block is repaired. */
const histories = new WeakMap<ConfigName, { count: number; history: string }>();

/** `consenter` is undefined for an orderer that only follows the chain. Its claim has no signature. */
export function createClaim(
  crypto: Crypto,
  nonce: string,
  { height, tip, oldest, configs, address }: ClaimedChain,
  consenter: { readonly id: number; readonly signer: Signer } | undefined,
): Claim {
  const newest = configs.at(-1)!;
  if (histories.get(newest)?.count !== configs.length) {
    const history = configs.reduce((before, { hash }) => extendHistory(crypto, before, hash), '');
    histories.set(newest, { count: configs.length, history });
  }
  const claim = {
    id: consenter?.id ?? 0,
    height: String(height),
    tip: toHex(tip),
    oldest: String(oldest),
    lastConfigBlock: String(newest.block),
    history: histories.get(newest)!.history,
    address,
  };
  const signature = consenter?.signer.sign(claimMessage(nonce, claim));
  return { ...claim, signature: signature ? toBase64(signature) : '' };
}
