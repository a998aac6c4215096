/**
 * Makes the body of `add-checkpoint` for an outside witness (c2sp.org/tlog-witness). A witness verifies only the shared
 * key of the log, with which a faulty orderer can sign anything, and it never leaves a checkpoint that it has accepted.
 * So it must get only checkpoints whose cosignatures were verified.
 */
import { toBase64 } from '../base/text.ts';
import { consistencyProofOf } from '../proofs/merkle.ts';
import type { LogReader } from './log-reader.ts';

/** `oldSize`: that of the last checkpoint that the witness has cosigned. Throws a RangeError if the log is smaller. */
export async function makeWitnessRequest(reader: LogReader, oldSize: number): Promise<string> {
  if (!Number.isSafeInteger(oldSize) || oldSize < 0)
    throw new TypeError('the size at the witness must be 0 or a positive whole number');
  const { sha256 } = reader.trust.crypto;
  // It fails unless enough orderers confirm the config whose members must cosign.
  const configs = await reader.readConfigs();
  const count = 2 * reader.witnessCount(configs.at(-1)!) - 1;
  const later = await reader.selectLargest(await reader.readCheckpoints(count, oldSize));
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
