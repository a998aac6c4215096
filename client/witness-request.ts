/**
 * Makes the body of `add-checkpoint` for an outside witness (c2sp.org/tlog-witness). A witness verifies only the shared
 * key of the log, with which a faulty orderer can sign anything, and it never leaves a checkpoint that it has accepted.
 * So it must get only checkpoints whose cosignatures were verified.
 */
import { toBase64 } from '../base/text.ts';
import { equalBytes } from '../ledger/protobuf.ts';
import { identifyLog, sharedKey } from '../proofs/chain-policy.ts';
import { parseCheckpoint } from '../proofs/checkpoint.ts';
import { consistencyProofOf } from '../proofs/merkle.ts';
import { type LogReader, throwNotLogged } from './log-reader.ts';
import { ResponseError, totalFailure } from './request.ts';

/** `oldSize`: that of the last checkpoint that the witness has cosigned. Throws a RangeError if the log is smaller. */
export async function makeWitnessRequest(reader: LogReader, oldSize: number): Promise<string> {
  if (!Number.isSafeInteger(oldSize) || oldSize < 0)
    throw new TypeError('the size at the witness must be 0 or a positive whole number');
  const { sha256 } = reader.trust.crypto;
  const configs = await reader.readConfigs();
  const key = sharedKey(sha256, identifyLog(configs) ?? throwNotLogged());
  const count = 2 * reader.witnessCount(configs.at(-1)!) - 1;
  const signed = (await reader.readCheckpoints(count, oldSize)).filter(({ text }) =>
    parseCheckpoint(text).note.signatures.some(
      ({ name, id }) => name === key.name && equalBytes(id, key.id),
    ),
  );
  if (signed.length === 0) {
    const why = new ResponseError('the checkpoint lacks the shared key, as in version 0.4');
    throw totalFailure('no checkpoint is valid for a witness', [why]);
  }
  const later = await reader.selectLargest(signed);
  if (oldSize > later.size)
    throw new RangeError(
      `the witness has ${oldSize} entries, and the log only ${later.size}: a restore has abandoned them, or the witness has accepted a false checkpoint`,
    );
  const needsProof = oldSize > 0 && oldSize < later.size;
  const proof = needsProof
    ? consistencyProofOf(sha256, await reader.readInclusion(oldSize - 1, later))
    : [];
  return [`old ${oldSize}`, ...proof.map(toBase64), '', later.text].join('\n');
}
