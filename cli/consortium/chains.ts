/** Verifies the configs in a proposal from the anchors of this machine. */
import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { rootOf, type VerifiedConfig } from '../../client/light/configs.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { empty, equalBytes, toUtf8 } from '../../ledger/protobuf.ts';
import { followConfigs } from '../../ledger/verify/anchor.ts';
import { findOwnAnchor, genesisOf, readAnchorFile } from '../client/anchors.ts';
import type { Proposal } from './proposal-file.ts';

export type Chain = {
  /** The last config in the file. */
  readonly shown: VerifiedConfig;
  /** That one, or the anchor if it is newer. */
  readonly config: VerifiedConfig;
  /** What this machine trusts. Undefined if it knows the chain only from the file, as a newcomer does. */
  readonly root: VerifiedConfig | undefined;
};

/**
 * The nonce of terms that are proposed on these configs. Anyone can make up a chain with the revision of the true one.
 * With this nonce, a newcomer that has compared the id of the proposal has compared the chains, too.
 */
export const nonceFor = (configs: readonly VerifiedConfig[]): Uint8Array =>
  nodeCrypto.sha256(toUtf8(configs.map(({ history }) => history).join(' '))).subarray(0, 24);

export const refusal = (why: string): Failure =>
  new Failure('rejected', `The proposal is refused: ${why}.`);

export const formatTime = (timeMs: number): string =>
  `${new Date(timeMs).toISOString().slice(0, 16).replace('T', ' at ')} UTC`;

/** For a proposal that was valid, and can no longer take effect. */
export const lapsed = (why: string): Failure =>
  refusal(
    `${why}. Make it again with the same command, and have the new file approved: approvals count only for their own proposal`,
  );

export const expired = (expiresMs: number, nowMs: number): Failure =>
  lapsed(
    `it expired on ${formatTime(expiresMs)}, and the clock of this machine shows ${formatTime(nowMs)}`,
  );

/** Throws a Failure if a config is forged, or of another chain. `anchorFiles` replace the anchors of this machine. */
export function followChains(proposal: Proposal, anchorFiles: readonly string[] = []): Chain[] {
  const given = anchorFiles.map((file) => readAnchorFile(file));
  const findAnchor = (name: string | undefined) =>
    given.length > 0 ? given.find(({ channel }) => channel === name) : findOwnAnchor(name);
  const chains: Chain[] = [];
  for (const blocks of proposal.chains) {
    const genesis = attempt(() => rootOf(nodeCrypto, blocks[0] ?? empty));
    if (genesis?.block !== 0) throw refusal('one of its chains does not begin with a block 0');
    const { channel } = genesis;
    if (chains.some(({ config }) => config.channel === channel))
      throw refusal(`it has two chains of the channel ${channel}`);
    const root = chains[0]
      ? findFurtherRoot(chains[0], genesis, findAnchor(channel))
      : (findAnchor(undefined) ?? findAnchor(channel) ?? given[0]);
    if (root !== undefined && root.channel !== channel)
      throw new Failure(
        'unverified',
        `The proposal is for another chain: its first channel is ${channel}, and the trust anchor is of ${root.channel}. If both belong to one network, name the trust anchor of ${channel} with --anchor, too.`,
      );
    const shown = followConfigs(nodeCrypto, root ?? genesis, blocks);
    if (typeof shown === 'string')
      throw new Failure(
        'unverified',
        `The proposal is for another chain than the trusted one of ${channel}, or is forged: ${shown}.`,
      );
    chains.push({ shown, root, config: root && root.block > shown.block ? root : shown });
  }
  return chains;
}

/** The first channel of a consortium vouches for each block 0. An anchor may be of a removed channel with that name. */
function findFurtherRoot(first: Chain, genesis: VerifiedConfig, anchor?: VerifiedConfig) {
  const { consortium } = first.config;
  if (consortium === undefined) return anchor;
  if (!consortium.channels.some((listed) => equalBytes(listed.genesis, genesis.hash)))
    throw lapsed(
      `it is outdated or for another chain, because the network does not list its channel ${genesis.channel}`,
    );
  if (anchor && equalBytes(genesisOf(anchor).hash, genesis.hash)) return anchor;
  return first.root?.consortium && genesis;
}
