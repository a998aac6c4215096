/** Reads a checkpoint or a proof that an application has kept, and finds out which orderers of the chain have signed it. */
import type { Consenter } from '../ledger/config/membership.ts';
import type { Crypto } from '../ledger/crypto-interface.ts';
import type { Place } from '../ledger/types.ts';
import { Rejection } from '../ledger/verify/rejection.ts';
import { consenterKey, formatPolicy, identifyLog } from '../proofs/chain-policy.ts';
import {
  type Checkpoint,
  hasOtherOrderer,
  hasSigned,
  parseCheckpoint,
  restoreCheckpoint,
  verifyCheckpoint,
} from '../proofs/checkpoint.ts';
import { rootOfInclusion } from '../proofs/merkle.ts';
import { openInclusion, proofBytesMax } from '../proofs/proof.ts';
import { isMeantAsProof } from '../proofs/saved-text.ts';
import type { Note } from '../proofs/signed-note.ts';
import { requireText } from '../proofs/text-format.ts';
import type { Trust } from './chain-verifier.ts';
import { rootOf, type VerifiedConfig } from './light/configs.ts';

/**
 * Size and root are those of the log that the file states. For a proof, that log ends with its transaction: the chain may
 * still have that, although it has lost later ones that the checkpoint of the proof covers.
 */
export type Kept = Checkpoint & {
  readonly kind: 'checkpoint' | 'proof';
  /** The signed checkpoint. */
  readonly text: string;
  readonly note: Note;
  /** Where a proof says that its transaction is. */
  readonly place?: Place;
};

/** Verifies the hashes of a proof, but no signature. Throws a `Rejection`. */
export function readKept({ sha256 }: Crypto, file: string): Kept {
  requireText('the file', file, proofBytesMax);
  if (!isMeantAsProof(file)) {
    const text = restoreCheckpoint(file);
    const checkpoint = parseCheckpoint(text);
    if (checkpoint.size > 0) return { kind: 'checkpoint', text, ...checkpoint };
    throw new Rejection('forged', 'the checkpoint has the size 0, which no log of a channel has');
  }
  const { inclusion, position, checkpoint: text } = openInclusion(sha256, file);
  const size = inclusion.index + 1;
  const root = rootOfInclusion(sha256, inclusion, size)!;
  const place = { block: position.block, index: position.index };
  return { kind: 'proof', text, ...parseCheckpoint(text), size, root, place };
}

export type Signers = {
  /** The newest config under whose policy the checkpoint is valid. */
  readonly validUnder: VerifiedConfig | undefined;
  /** The configs of which more consenters have cosigned it than may lie. */
  readonly genuineUnder: ReadonlySet<VerifiedConfig | undefined>;
  /** True if it has a cosignature in the name of an orderer with a key that no config has. */
  readonly hasStranger: boolean;
};

/** `configs`: all of the chain. Throws a `Rejection` if a signature by one of their keys is invalid. */
export function findSigners(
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
