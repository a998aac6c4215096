/** What a member signs for a restart, and when it refuses. This needs no network, and has no I/O of its own. */

import { Failure } from '../../base/failure.ts';
import { escapeText } from '../../base/terminal-text.ts';
import { toHex } from '../../base/text.ts';
import { configsUpTo, descendsFrom, type VerifiedConfig } from '../../client/light/configs.ts';
import { parseBlock } from '../../ledger/block.ts';
import { channelConfig, orderOf } from '../../ledger/config/config.ts';
import { approvalBytes } from '../../ledger/consortium/approvals.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { generalRisks } from '../../orderer/restart/operator/procedure.ts';
import type { SignedRestart } from '../restart/signed-restart.ts';
import { type Chain, formatTime, refusal } from './chains.ts';
import { findStatedBlocks, type StatedBlock, signingOf, withSignature } from './restart-parts.ts';
import {
  describeTerms,
  findUnconfirmed,
  lostIn,
  nameOrderers,
  type RestartTerms,
  requireConfirmed,
  requireCurrent,
  requireUnexpired,
} from './restart-terms.ts';
import type { MemberSigner } from './signer.ts';

type Approver = {
  readonly signer: MemberSigner;
  /** The survivors without whose statements the member signs. */
  readonly without: readonly number[];
  clock(): number;
  /** The last restart block that this member has signed in this chain. */
  recordOf(config: VerifiedConfig): Pick<SignedRestart, 'file' | 'read' | 'remember'>;
  /** Throws unless the person agrees. */
  confirm(lines: readonly string[], name: string): Promise<void>;
};

/** A survivor may lie, and must not push other sentences off the screen. */
const quoteMax = { lines: 60, characters: 300 } as const;

/** A member whose machine is lost first confirms that, and its card. It signs the blocks in a later round. */
export async function signRestart(terms: RestartTerms, approver: Approver): Promise<RestartTerms> {
  const { publicKeyPem: key, sign } = approver.signer;
  for (const chain of terms.stopped) requireCurrent(terms, chain, chain.config);
  const card = terms.cards.find(({ memberKey }) => memberKey === key);
  if (card && findUnconfirmed(terms).includes(card)) {
    requireUnexpired(terms, approver.clock());
    const meaning = 'You confirm that your orderer is lost, and will never run again.';
    await approver.confirm([...describeTerms(terms), meaning], card.name);
    const others = terms.proposal.approvals.filter((each) => each.key !== key);
    const approvals = [...others, { key, signature: await sign(approvalBytes(terms)) }];
    return { ...terms, proposal: { ...terms.proposal, approvals } };
  }
  return card && terms.proposal.parts.length === 0 ? terms : signBlocks(terms, approver);
}

async function signBlocks(terms: RestartTerms, approver: Approver): Promise<RestartTerms> {
  const { signer, without } = approver;
  requireConfirmed(terms);
  const blocks = terms.stopped.flatMap((chain) => {
    const stated = chooseBlock(terms, chain, without);
    const own = stated.config.consortium!.members.find(({ key }) => key === signer.publicKeyPem);
    return own ? { ...stated, own } : [];
  });
  if (blocks.length === 0) throw refusal('your key is not that of a member');
  for (const stated of blocks) {
    // Each correct signer has stopped or lost its orderer. So no quorum goes on ordering while a liar keeps the block.
    if (findSilent(terms, stated).includes(stated.own.orderer))
      throw refusal(
        'your own orderer has not stopped for it. Run `verbatim consortium restart` on its server',
      );
    requireFirstSignature(terms, approver, stated);
  }
  const lines = [
    ...blocks.flatMap(quoteLosses),
    ...describeTerms(terms),
    ...blocks.flatMap((stated) => describeEnd(terms, stated)),
    ...generalRisks,
    'This signature does not expire, and you can sign no other chain restart in its place.',
  ];
  await approver.confirm(lines, blocks[0]!.own.name);
  let signed = terms;
  for (const stated of blocks) {
    const [{ channel }, { orderer }] = [stated.config, stated.own];
    const signature = await signer.sign(signingOf(stated, orderer).bytes);
    // Another command may have signed while this one waited for the person.
    requireFirstSignature(terms, approver, stated);
    await approver.recordOf(stated.config).remember(stated.block);
    signed = withSignature(signed, { channel, orderer, signature });
  }
  return signed;
}

/** The orderers that are not lost, and have not stated this block. */
export function findSilent(
  { cards }: RestartTerms,
  { config, losses }: Omit<StatedBlock, 'block'>,
) {
  const lost = lostIn(config, cards);
  return config.consenters
    .map(({ id }) => id)
    .filter((id) => !lost.includes(id) && !losses.has(id));
}

/** All survivors must have stated the block, because any of them may be the only intact one. */
function chooseBlock(terms: RestartTerms, chain: Chain, without: readonly number[]): StatedBlock {
  const isNeeded = (id: number) => !without.includes(id);
  const all = findStatedBlocks(terms, chain).filter(({ losses }) =>
    [...losses.keys()].some(isNeeded),
  );
  const chosen = all.find((stated) => !findSilent(terms, stated).some(isNeeded));
  const { channel, block } = chain.config;
  if (chosen && descendsFrom(chosen.config, chain.config)) return chosen;
  if (chosen)
    throw refusal(
      `it abandons config block ${block} of ${channel}, which your trust anchor has. If that is lost for good, name an earlier trust anchor with --anchor`,
    );
  const latest = all[0] ?? { config: chain.shown, losses: new Map() };
  const silent = nameOrderers(latest.config, findSilent(terms, latest));
  throw new Failure(
    'unverified',
    `Nothing was signed: the file does not show that \`verbatim consortium restart\` has ended for ${channel} at ${silent}. Ask there for a copy of the file. If a member takes no part, --without gives up all that only its orderer has.`,
  );
}

/** Two quorums share a correct member. It signs again only in a chain in which its last restart has been settled. */
function requireFirstSignature({ crypto }: RestartTerms, approver: Approver, stated: StatedBlock) {
  const record = approver.recordOf(stated.config);
  const earlier = record.read();
  if (earlier === undefined || equalBytes(earlier, stated.block)) return;
  const { sequence, block, channel } = channelConfig(crypto, earlier);
  if (configsUpTo(stated.config).some((each) => each.isRestart && each.sequence >= sequence))
    return;
  throw new Failure(
    'rejected',
    `Nothing was signed: you have signed another chain restart of ${channel}, with block ${block}. Finish that one. With both, a faulty member could serve two chains. Only if the members agree to risk that, remove ${record.file}.`,
  );
}

function describeEnd(terms: RestartTerms, stated: StatedBlock): string[] {
  const { config, losses } = stated;
  const block = parseBlock(stated.block)!;
  const [{ number, previousHash }, { timeMs }] = [block.header, orderOf(block)];
  const time = timeMs > 0 ? ` of ${formatTime(timeMs)}` : '';
  const silent = nameOrderers(config, findSilent(terms, stated));
  const losers = nameOrderers(
    config,
    [...losses].flatMap(([id, text]) => (text ? id : [])),
  );
  return [
    `Continues ${config.channel} after block ${number - 1}${time}, with the hash ${toHex(previousHash)}.`,
    `  Stopped there: ${nameOrderers(config, [...losses.keys()])}.`,
    losers
      ? `  Accepts the losses that are quoted above from ${losers}.`
      : '  None of them reports a loss.',
    ...(silent ? [`  Gives up all that is known only to ${silent}.`] : []),
  ];
}

function quoteLosses({ config, losses }: StatedBlock): string[] {
  return [...new Set(losses.values())].filter(Boolean).flatMap((text) => {
    const ids = [...losses.keys()].filter((id) => losses.get(id) === text);
    const lines = text.split('\n', quoteMax.lines + 1);
    return [
      `Losses in ${config.channel}, in the words of ${nameOrderers(config, ids)}:`,
      ...lines
        .slice(0, quoteMax.lines)
        .map((line) => `> ${escapeText(line.slice(0, quoteMax.characters))}`),
      ...(lines.length > quoteMax.lines ? ['That list goes on: ask for the rest.'] : []),
    ];
  });
}
