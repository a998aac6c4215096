/**
 * A client takes a rejection for "in no block, and never will be" (docs/api.md). But admission knows only this
 * orderer's config and ledger. The config may be outdated, and an earlier one may have allowed the transaction.
 */
import type { RejectionCode } from '../../api/formats/json-types.ts';
import type { ChannelPort } from '../../api/port.ts';
import { doubtAbsence } from '../../api/waits.ts';
import { createTurnQueue } from '../../base/turn-queue.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import {
  creatorOf,
  parseEnvelope,
  parseSerializedIdentity,
  splitList,
} from '../../ledger/envelope.ts';
import type { SubmissionResult } from '../admission/submission-result.ts';
import type { ApiDependencies } from './dependencies.ts';

/** These hold under every config, or deny nothing. Any other code passes the guard. */
const unguardedCodes: ReadonlySet<RejectionCode> = new Set([
  ...(['bad-envelope', 'wrong-type', 'no-such-channel', 'identity-conflict', 'pruned'] as const),
  ...(['pool-full', 'too-many-waiters', 'restart-too-soon', 'catching-up'] as const),
  ...(['recovering', 'shutting-down', 'not-a-consenter'] as const),
]);

const waitForTurn = createTurnQueue();

/** As it was when the list was submitted. `isSearchable`: the index had all blocks up to that of the config. */
type Submission = {
  readonly list: Uint8Array;
  readonly config: ChannelConfig;
  readonly isSearchable: boolean;
};

/** Replaces the rejections that may be false. */
export async function confirmRejections(
  port: ChannelPort,
  { crypto, epochs }: ApiDependencies,
  { list, config, isSearchable }: Submission,
  response: SubmissionResult,
): Promise<void> {
  const rejections = response.rejections().filter(([, { code }]) => !unguardedCodes.has(code));
  // Fabric's clients expect the verdict of the config that an orderer has.
  if (rejections.length === 0 || config.fabricConfig !== undefined) return;
  // What a config rejects can only be in blocks before it, or after the next one. So no second search is needed.
  const isConfirmed =
    isSearchable &&
    (await doubtAbsence(port, port.stopped)) === undefined &&
    epochs.configs.newest.block === config.block;
  let envelopes: readonly Uint8Array[] | undefined;
  for (const [row, { code, why, place }] of rejections) {
    // A repeated key is signed again, so its ID is in the chain with other bytes. Only its creator may learn that.
    if (place !== undefined && code !== 'bad-signature') {
      envelopes ??= splitList(list)!;
      await waitForTurn();
      if (config.settings.writers === 'anyone' || isSignedByCreator(crypto, envelopes[row]!)) {
        response.reject(row, 'identity-conflict', place);
        continue;
      }
    }
    if (isConfirmed) continue;
    const doubt = `the config of block ${config.block} rejects it (${why ?? code}), but another one may allow it, or have done so`;
    response.reject(row, 'catching-up', undefined, doubt);
  }
}

function isSignedByCreator(crypto: Crypto, bytes: Uint8Array): boolean {
  const { payload, signature } = parseEnvelope(bytes)!;
  const identity = parseSerializedIdentity(creatorOf(payload)!)?.idBytes;
  return identity !== undefined && crypto.publicKey(identity)?.verify(payload, signature) === true;
}
