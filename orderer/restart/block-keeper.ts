/**
 * The part of an orderer in keeping the voted blocks of a stopped channel (`restart-plan.ts`): it reports its
 * own, checks those of the others, and signs the ones that the operator has chosen.
 *
 * It journals a block before it signs it, and signs no other with that number. A restart may be interrupted when
 * only a liar has the certificate. The next one then finds the block in the reports of its signers.
 */
import type { BlockVerdictJson, VotedBlocksJson } from '../../api/formats/json-types.ts';
import { toBase64 } from '../../base/text.ts';
import { parseBlock, parseBlockHeader } from '../../ledger/block.ts';
import { signParsedBlock } from '../../ledger/certificate.ts';
import { countApprovers } from '../../ledger/config/operator-restart.ts';
import type { Crypto, Signer } from '../../ledger/crypto-interface.ts';
import { encodeList } from '../../ledger/envelope.ts';
import { concat, equalBytes, toUtf8 } from '../../ledger/protobuf.ts';
import type { Channel } from '../channel/channel.ts';
import { recordKinds } from '../encoding/record-kinds.ts';
import { cannotSign, withSignatures } from '../signing/orderer-signer.ts';
import { checkBlocks } from './block-check.ts';
import { decidedRank } from './steps.ts';
import { reportVotedBlocks } from './voted-blocks.ts';

type BlockKeeperDependencies = {
  /** The channel in the running epoch. */
  channel(): Channel;
  /** Why this orderer takes no part in a restart now. */
  findObstacle(hasQuorum?: boolean): string | undefined;
  /** Ends the votes of this orderer in the running epoch. */
  abstain(): void;
  /** Chosen by this process. */
  challenge(): Uint8Array;
};

/**
 * An approval holds for one epoch, and for the process that has chosen the challenge. A liar can name the challenge
 * of another orderer as its own, so without the epoch it could make that one abstain at any later time.
 */
type ApprovalScope = { readonly epoch: Uint8Array; readonly challenge: Uint8Array };

/** With the approvals of more than half of the administrators, an orderer signs these blocks. */
export function approveBlocks(
  crypto: Crypto,
  administrator: Signer,
  blocks: readonly Uint8Array[],
  scope: ApprovalScope,
): Uint8Array {
  return administrator.sign(approvedBytes(crypto, blocks, scope));
}

function approvedBytes({ sha256 }: Crypto, blocks: readonly Uint8Array[], scope: ApprovalScope) {
  const purpose = toUtf8('verbatim voted blocks approval');
  return concat([purpose, scope.epoch, sha256(encodeList(blocks)), scope.challenge]);
}

/** Resolves when all records that the journal has been given are durable. */
export const whenJournalled = ({ services }: Channel): Promise<void> =>
  new Promise((resolve) => services.journal.whenDurable(resolve));

const numberOf = (block: Uint8Array): number => parseBlockHeader(block)?.number ?? 0;

export class BlockKeeper {
  readonly #dependencies: BlockKeeperDependencies;
  /** The blocks that this orderer has signed for a restart, by their numbers. */
  readonly #signed = new Map<number, Uint8Array>();

  constructor(dependencies: BlockKeeperDependencies) {
    this.#dependencies = dependencies;
  }

  /** Call when an epoch begins, with the blocks that the journal has as signed in it. */
  onEpoch(signed: readonly Uint8Array[]): void {
    this.#signed.clear();
    for (const block of signed) this.#signed.set(numberOf(block), block);
  }

  signedHeader(number: number) {
    const block = this.#signed.get(number);
    return block && parseBlockHeader(block);
  }

  async report(): Promise<VotedBlocksJson> {
    const channel = this.#dependencies.channel();
    const { configs } = channel.services;
    if (configs.newest.block !== channel.config.block) return { blocks: [], mayVote: true };
    const mayVote = channel.consensus.self >= 0 && !channel.consensus.recovering;
    const report = await this.#reportBlocks(channel);
    // Otherwise this orderer would vote again after a crash.
    if (!mayVote) await whenJournalled(channel);
    return { ...report, mayVote };
  }

  async #reportBlocks(channel: Channel): Promise<VotedBlocksJson> {
    const { store } = channel.services;
    const signed = [...this.#signed].filter(([number]) => number >= store.height);
    if (signed.length === 0) return reportVotedBlocks(channel);
    // Its own votes are reported when these are in the ledger.
    const blocks = signed.map(([, block]) => ({ block: toBase64(block), rank: decidedRank }));
    return { blocks, hasMore: true };
  }

  /** Changes nothing. In a consortium it repeats the signatures given so far, which the other members collect. */
  async check(blocks: readonly Uint8Array[]): Promise<BlockVerdictJson> {
    const channel = this.#dependencies.channel();
    const checked = await checkBlocks(channel, blocks);
    const verdict = this.#findRefusal(channel, blocks.slice(0, checked.accepted), false) ?? checked;
    const valid = channel.config.consortium ? blocks.slice(0, verdict.accepted) : [];
    const signed = valid.filter((block) => this.#signed.has(numberOf(block)));
    if (signed.length > 0) await whenJournalled(channel);
    return addSignatures(verdict, channel, signed);
  }

  /** The caller has authenticated the operator. Signs all of the blocks or none, and abstains, also for an empty list. */
  async sign(blocks: readonly Uint8Array[]): Promise<BlockVerdictJson> {
    const channel = this.#dependencies.channel();
    const checked = await checkBlocks(channel, blocks);
    // Await nothing between this and the records: another request may be signing, too.
    const verdict = this.#findRefusal(channel, blocks.slice(0, checked.accepted)) ?? checked;
    if (verdict.why !== undefined) return { ...verdict, signatures: [] };
    const { journal, log } = channel.services;
    // Not the sequence of the block: a liar may have chosen one that keeps the journal from being trimmed.
    const horizon = channel.state.sequence + channel.config.settings.window;
    this.#dependencies.abstain();
    for (const block of blocks.filter((each) => !this.#signed.has(numberOf(each)))) {
      this.#signed.set(numberOf(block), Uint8Array.from(block));
      journal.append(recordKinds.keptBlock, horizon, 0, [block]);
    }
    await whenJournalled(channel);
    const message = 'restart begun: this orderer votes no more in this epoch';
    log({ level: 'warn', message, signedBlocks: blocks.length });
    return addSignatures(verdict, channel, blocks);
  }

  /** As `sign`, if more than half of the administrators have approved that for this process. */
  async signIfApproved(blocks: readonly Uint8Array[], approvals: readonly Uint8Array[]) {
    const { services, config } = this.#dependencies.channel();
    const scope = { epoch: config.hash, challenge: this.#dependencies.challenge() };
    const bytes = approvedBytes(services.crypto, blocks, scope);
    const { count, quorum } = countApprovers(services.crypto, config, bytes, approvals);
    if (count >= quorum) return this.sign(blocks);
    const why = `${count} administrators have approved it for this epoch and this start of the orderer, and ${quorum} must`;
    return { accepted: 0, why, signatures: [] };
  }

  /** Why this orderer must not sign these blocks, although they are valid under the config of `channel`. */
  #findRefusal(channel: Channel, valid: readonly Uint8Array[], hasQuorum?: boolean) {
    if (channel !== this.#dependencies.channel())
      return { accepted: 0, why: 'a new epoch has begun' };
    const obstacle =
      channel.consensus.self < 0
        ? 'this orderer is not a consenter'
        : this.#dependencies.findObstacle(hasQuorum);
    if (obstacle !== undefined) return { accepted: 0, why: obstacle };
    const accepted = valid.findIndex(
      (block) => !equalBytes(block, this.#signed.get(numberOf(block)) ?? block),
    );
    if (accepted < 0) return undefined;
    return { accepted, why: 'this orderer has signed another block with this number' };
  }
}

async function addSignatures(
  verdict: Omit<BlockVerdictJson, 'signatures'>,
  channel: Channel,
  blocks: readonly Uint8Array[],
): Promise<BlockVerdictJson> {
  const signatures = await Promise.all(
    blocks.map((block) =>
      withSignatures((toSigner) => signatureOf(channel, toSigner(channel.signer), block)),
    ),
  );
  return signatures.every((signature) => signature !== undefined)
    ? { ...verdict, signatures }
    : { accepted: 0, why: cannotSign, signatures: [] };
}

function signatureOf({ config, consensus, epoch }: Channel, signer: Signer, bytes: Uint8Array) {
  const own = { ...config.consenters[consensus.self]!, signer };
  const signed = signParsedBlock(own, epoch.id, parseBlock(bytes)!);
  return { header: toBase64(signed.identifierHeader), signature: toBase64(signed.signature) };
}
