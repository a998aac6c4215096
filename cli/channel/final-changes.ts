/** Tells the administrator of changes to a channel that cannot be undone, and asks on a terminal. */

import { Failure } from '../../base/failure.ts';
import type { ChannelSettings } from '../../ledger/config/settings.ts';
import { askYesOrNo } from '../terminal/question.ts';

/** One sentence for each such change. */
export function describeFinalChanges(
  channel: string,
  before: ChannelSettings,
  requested: Partial<ChannelSettings>,
): string[] {
  const after = { ...before, ...requested };
  return [
    before.proofs &&
      !after.proofs &&
      `proofs=false ends the transparency log of channel ${channel} for good: no orderer proves its transactions any more, and proofs=true would begin another log. Saved proofs stay valid.`,
    before.pruning !== 'allowed' &&
      after.pruning === 'allowed' &&
      `Pruning is allowed in channel ${channel} for good: orderers with a limit delete old blocks, and duplicateWindow can never be raised again.`,
    after.pruning === 'allowed' &&
      after.duplicateWindow < before.duplicateWindow &&
      `duplicateWindow=${after.duplicateWindow} is final in channel ${channel}: it cannot be raised again, and an older transaction can be ordered a second time once it is pruned.`,
  ].filter((sentence) => sentence !== false);
}

/** Prints the sentences. Only a person at a terminal is asked, so that scripts need no answer. */
export async function confirmFinalChanges(
  sentences: readonly string[],
  isConfirmed = false,
): Promise<void> {
  if (sentences.length === 0) return;
  console.error(sentences.join('\n'));
  if (isConfirmed || !process.stdin.isTTY || !process.stdout.isTTY) return;
  if (!(await askYesOrNo('Go on?'))) throw new Failure('failed', 'Nothing was changed.');
}
