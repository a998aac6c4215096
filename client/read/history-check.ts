/**
 * Checks that today's chain extends a checkpoint that the application has kept, or still has the transaction of a
 * proof. It reads config blocks and a few tiles, and no other transaction.
 *
 * After a restore, a faulty orderer can go on showing the history that was lost, with valid signatures. So the
 * checkpoints of 2b+1 orderers are compared, and b+1 must agree.
 */

import type { Consenter } from '../../ledger/config/membership.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import type { Place } from '../../ledger/types.ts';
import { type Reason, type Rejected, Rejection } from '../../ledger/verify/rejection.ts';
import { type Restarted, restartsOf } from '../../ledger/verify/restarts.ts';
import {
  consenterKey,
  formatPolicy,
  identifyLog,
  originPrefix,
} from '../../proofs/chain-policy.ts';
import {
  type Checkpoint,
  hasOtherOrderer,
  hasSigned,
  parseCheckpoint,
  restoreCheckpoint,
  verifyCheckpoint,
} from '../../proofs/checkpoint.ts';
import { rootOfInclusion } from '../../proofs/merkle.ts';
import { openInclusion, proofBytesMax } from '../../proofs/proof.ts';
import { isMeantAsProof } from '../../proofs/saved-text.ts';
import type { Note } from '../../proofs/signed-note.ts';
import { requireText, toVerdict } from '../../proofs/text-format.ts';
import { rootOf, type VerifiedConfig } from '../light/configs.ts';
import { rejectedResponse, totalFailure } from '../transport/request.ts';
import type { Trust } from '../verify/chain-verifier.ts';
import { throwNotLogged } from '../verify/log-checkpoints.ts';
import type { LogReader } from './log-reader.ts';

/**
 * `checkpoint` is today's, which can take the place of the earlier one. The sizes are numbers of transactions. Only the
 * verdict on a proof has a `place`.
 *
 * `isReplaced` is true if the chain lacks what the file states, and the file may be genuine. Only `reason` says whether it
 * is. `restartBlocks` are the restarts that may have abandoned its history.
 */
export type HistoryVerdict =
  | (Restarted & {
      readonly ok: true;
      readonly checkpoint: string;
      readonly size: number;
      readonly earlierSize: number;
      readonly place?: Place;
    })
  | (Rejected & { readonly isReplaced: boolean; readonly restartBlocks?: readonly number[] });

/** `isTrusted`: the file is valid under a policy that the application has kept with it. */
type Subject = Kept & Signers & { readonly isTrusted: boolean };

/** How the chain differs from the file. It does so in this block, or in an earlier one. */
type Difference = { readonly what: string; readonly block?: number | undefined };

const invalid = (reason: Reason, why: string): HistoryVerdict => ({
  ok: false,
  reason,
  why,
  isReplaced: false,
});

/** `policy` vouches for the signers of the file, whose config a restart may have abandoned, too. */
export async function checkHistory(
  reader: LogReader,
  file: string,
  policy?: string,
): Promise<HistoryVerdict> {
  const { trust } = reader;
  const kept = toVerdict(() => readKept(trust.crypto, file));
  if (!kept.ok) return invalid(kept.reason, kept.why);
  const own = policy === undefined ? undefined : verifyCheckpoint(trust.crypto, kept.text, policy);
  if (own?.ok === false) return invalid(own.reason, own.why);
  const configs = await reader.readConfigs();
  const signers = toVerdict(() => findSigners(trust, configs, kept));
  if (!signers.ok) return invalid(signers.reason, signers.why);
  const subject = { ...kept, ...signers, isTrusted: own !== undefined };
  if (identifyLog(configs)?.origin !== kept.origin) return rejectOtherLog(subject, configs);
  const isValid = subject.isTrusted || subject.validUnder !== undefined;
  if (!isValid && !configs.some(({ isRestart }) => isRestart)) {
    // Restored orderers may lack the config with those keys, before any restart shows that. They then give no checkpoint.
    if (subject.hasStranger) await reader.readCheckpoint();
    return rejectSigners(subject, false);
  }

  const compared = await compareWithChain(reader, kept, configs.at(-1)!);
  if ('what' in compared) return rejectHistory(subject, compared, configs);
  if (!isValid) return rejectSigners(subject, true);
  const { text: checkpoint, size } = compared;
  const earlier = { earlierSize: kept.size, ...(kept.place && { place: kept.place }) };
  return { ok: true, checkpoint, size, ...earlier, ...restartsOf(configs.at(-1)!) };
}

/** The policy of the newest config under which a proof or a checkpoint is valid. Throws a `Rejection` if there is none. */
export async function findPolicy(reader: LogReader, file: string): Promise<string> {
  const kept = readKept(reader.trust.crypto, file);
  const { validUnder } = findSigners(reader.trust, await reader.readConfigs(), kept);
  if (validUnder !== undefined) return reader.readPolicy(validUnder.block);
  const verdict = await checkHistory(reader, file);
  if (verdict.ok) throw new Rejection('unproven', 'the config has changed meanwhile: try again');
  throw new Rejection(verdict.reason, verdict.why);
}

/** Returns the largest checkpoint of today that extends the kept one, or else the difference. */
async function compareWithChain(
  reader: LogReader,
  earlier: Kept,
  config: VerifiedConfig,
): Promise<Difference | { readonly text: string; readonly size: number }> {
  const { kind, place } = earlier;
  const lacking = place && {
    what: `the transaction of the proof is no longer in block ${place.block} at index ${place.index}`,
    block: place.block,
  };
  const neededCount = reader.witnessCount(config);
  const checkpoints = await reader.readCheckpoints(2 * neededCount - 1, earlier.size);
  const longer = checkpoints.filter(({ size }) => size >= earlier.size);
  const results = await Promise.allSettled(longer.map((later) => reader.compare(earlier, later)));
  const compared = results.map((result) =>
    result.status === 'fulfilled' ? result.value : undefined,
  );
  const differences = compared.filter((each) => each?.kind === 'replaced');
  const shorter = checkpoints.filter((each) => !longer.includes(each));
  // One difference is not enough: the checkpoint may be of today's history, and the other one of the lost history.
  const [difference] = differences.sort((x, y) => y.block - x.block);
  if (difference !== undefined && differences.length + shorter.length >= neededCount) {
    const { block } = difference;
    const what = `the chain differs from the log checkpoint in block ${block} or before`;
    return lacking ?? { what, block };
  }
  const extending = longer.filter((_, row) => compared[row] && compared[row].kind !== 'replaced');
  if (shorter.length >= neededCount) {
    const size = Math.max(...shorter.map((each) => each.size));
    const what = `the chain has ${size} transactions, and the log checkpoint had ${earlier.size}`;
    return lacking ?? { what };
  }
  if (extending.length < neededCount) {
    const why = `${extending.length} orderers show that the chain extends the ${kind}, and ${neededCount} must`;
    const errors = results.flatMap((result) => (result.status === 'rejected' ? result.reason : []));
    throw (
      errors[0] ??
      totalFailure('the history cannot be checked', [rejectedResponse('unproven', why)])
    );
  }
  return reader.selectLargest(extending);
}

const isGenuine = ({ isTrusted, genuineUnder }: Subject): boolean =>
  isTrusted || genuineUnder.size > 0;

function rejectOtherLog(subject: Subject, configs: readonly VerifiedConfig[]): HistoryVerdict {
  const { kind, origin } = subject;
  const { channel } = configs[0]!;
  if (configs.some((_, row) => identifyLog(configs.slice(0, row + 1))?.origin === origin))
    return invalid(
      'unproven',
      `the log of the ${kind} has ended, because the setting proofs was switched off`,
    );
  if (!origin.startsWith(`${originPrefix}${channel}/`))
    return invalid('other-chain', `the ${kind} names another log than that of channel ${channel}`);
  const what = `the ${kind} names another log, which this chain has never had`;
  // A restore may have lost the config that began the log.
  if (subject.genuineUnder.size > 0) return rejectHistory(subject, { what }, configs);
  if (identifyLog(configs) === undefined) throwNotLogged();
  const why = `${what}: it is of another network, or the channel was created again`;
  return { ok: false, reason: 'other-chain', why, isReplaced: true };
}

/** The file is valid under no config. `isInChain`: the chain has had a restart, and has what the file states. */
function rejectSigners(subject: Subject, isInChain: boolean): HistoryVerdict {
  const { kind, hasStranger } = subject;
  const what = `the ${kind} is valid under no config of the chain`;
  if (!hasStranger)
    return isGenuine(subject)
      ? invalid('incomplete', `${what}, because some of its signatures are missing`)
      : invalid('unproven', `${what}: it has too few signatures, and is cut off or forged`);
  if (!isInChain)
    return invalid('forged', `${what}: it is signed with keys that the chain has never had`);
  return invalid(
    isGenuine(subject) ? 'other-members' : 'unproven',
    `${what}: a chain restart may have abandoned the config with its keys. The chain has what it states, so get a new ${kind}`,
  );
}

/** The chain lacks what the file states. */
function rejectHistory(
  subject: Subject,
  { what, block = Number.POSITIVE_INFINITY }: Difference,
  configs: readonly VerifiedConfig[],
): HistoryVerdict {
  const { kind, isTrusted, genuineUnder, validUnder, hasStranger } = subject;
  // The first block that differs is the restart block, or one of the two windows that a restart takes from journals.
  const possible = configs.filter(
    (each) => each.isRestart && each.block - 2 * each.previous!.settings.window <= block,
  );
  // An abandoned history goes on from the config before the restart. Keys that were retired by then show nothing.
  const shown = possible.filter(({ previous }) => isTrusted || genuineUnder.has(previous));
  const lost = (reason: Reason, why: string, restarts: readonly VerifiedConfig[]) => {
    const earlier = restarts.filter((each) => each.block <= block);
    const restartBlocks = (earlier.length > 0 ? earlier : restarts).map((each) => each.block);
    const signers = restarts[0]?.consortium ? 'members' : 'administrators';
    const cause = `. The ${signers} restarted the network at block ${restartBlocks.join(', and at block ')}, as after a restore`;
    const named = restarts.length > 0 && { why: why + cause, restartBlocks };
    return { ok: false, reason, why, isReplaced: true, ...named } as const;
  };
  if (shown.length > 0) return lost('abandoned', `history was replaced: ${what}`, shown);
  const isSigned = validUnder !== undefined;
  if (possible.length > 0 && (isSigned || hasStranger)) {
    const doubt = `Too few orderers that the chain knows have signed it, so only the policy that was kept with it can show which`;
    const why = `history was replaced, or the ${kind} is forged: ${what}. ${doubt}`;
    return lost('unproven', why, possible);
  }
  if (isGenuine(subject)) return lost('replaced', `history was replaced: ${what}`, []);
  if (!isSigned) return rejectSigners(subject, false);
  return lost(
    'unproven',
    `history was replaced, or former keys have forged the ${kind}: ${what}`,
    [],
  );
}

/**
 * Size and root are those of the log that the file states. For a proof, that log ends with its transaction: the chain may
 * still have that, although it has lost later ones that the checkpoint of the proof covers.
 */
type Kept = Checkpoint & {
  readonly kind: 'checkpoint' | 'proof';
  /** The signed checkpoint. */
  readonly text: string;
  readonly note: Note;
  /** Where a proof says that its transaction is. */
  readonly place?: Place;
};

/** Reads a file that the application has kept. Verifies the hashes of a proof, but no signature. Throws a `Rejection`. */
function readKept({ sha256 }: Crypto, file: string): Kept {
  requireText('the file', file, proofBytesMax);
  if (!isMeantAsProof(file)) {
    const text = restoreCheckpoint(file);
    const checkpoint = parseCheckpoint(text);
    if (checkpoint.size > 0) return { kind: 'checkpoint', text, ...checkpoint };
    throw new Rejection(
      'forged',
      'the log checkpoint has the size 0, which no log of a channel has',
    );
  }
  const { inclusion, position, checkpoint: text } = openInclusion(sha256, file);
  const size = inclusion.index + 1;
  const root = rootOfInclusion(sha256, inclusion, size)!;
  const place = { block: position.block, index: position.index };
  return { kind: 'proof', text, ...parseCheckpoint(text), size, root, place };
}

type Signers = {
  /** The newest config under whose policy the checkpoint is valid. */
  readonly validUnder: VerifiedConfig | undefined;
  /** The configs of which more consenters have cosigned it than may lie. */
  readonly genuineUnder: ReadonlySet<VerifiedConfig | undefined>;
  /** True if it has a cosignature in the name of an orderer with a key that no config has. */
  readonly hasStranger: boolean;
};

/** `configs`: all of the chain. Throws a `Rejection` if a signature by one of their keys is invalid. */
function findSigners(
  { crypto, genesis }: Trust,
  configs: readonly VerifiedConfig[],
  { origin, text, note }: Kept,
): Signers {
  const nameOf = ({ id, identity }: Consenter): string => `${id} ${identity}`;
  const all = new Map(configs.flatMap(({ consenters }) => consenters.map((c) => [nameOf(c), c])));
  const keys = [...all].map(([name, consenter]) => ({
    name,
    key: consenterKey(crypto.sha256, origin, consenter, 'witness'),
  }));
  const cosigners = new Set(
    keys.filter(({ key }) => hasSigned(crypto, note, key)).map(({ name }) => name),
  );
  const root = rootOf(crypto, genesis);
  const present = new Set(root.consenters.map(({ identity }) => identity));
  const cosignersOf = ({ consenters }: VerifiedConfig) =>
    consenters.filter((consenter) => cosigners.has(nameOf(consenter)));
  const isGenuine = (config: VerifiedConfig): boolean => {
    // An anchor shuts out former keys. Today's liars may have been a quorum of a small former config.
    const counted = cosignersOf(config).filter(
      ({ identity }) => config.block >= root.block || present.has(identity),
    );
    return counted.length > Math.max(config.faultModel.b, configs.at(-1)!.faultModel.b);
  };
  const isValid = (config: VerifiedConfig, row: number): boolean => {
    if (cosignersOf(config).length < config.faultModel.quorum) return false;
    const upTo = configs.slice(0, row + 1);
    if (identifyLog(upTo)?.origin !== origin) return false;
    const verdict = verifyCheckpoint(crypto, text, formatPolicy(crypto.sha256, upTo)!);
    if (verdict.ok || !['forged', 'damaged'].includes(verdict.reason)) return verdict.ok;
    throw new Rejection(verdict.reason, verdict.why);
  };
  return {
    validUnder: configs.findLast(isValid),
    genuineUnder: new Set(configs.filter(isGenuine)),
    hasStranger: hasOtherOrderer(
      note,
      keys.map(({ key }) => key),
    ),
  };
}
