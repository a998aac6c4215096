/** The card that verifies the proof of one transaction, and then offers it for download. */

import { button, card, notice } from '../../api/pages/layout.ts';
import { type Child, element, h, prose } from '../../api/pages/markup.ts';
import { messageOf } from '../../base/attempt.ts';
import type { Reason } from '../../ledger/verify/rejection.ts';
import { RequestError } from '../api.ts';
import { saveFile } from '../dom.ts';
import { formatSize } from '../format.ts';
import type { CheckedProof } from '../ledger/check-proof.ts';
import type { ShownTransaction } from '../ledger/inclusion.ts';
import { loadLedger } from '../load-ledger.ts';
import type { Status } from '../monitor.ts';
import type { PageContext } from '../page.ts';
import { PasteError } from '../steps.ts';
import { invalidTrustText, type Verification } from './verification.ts';

/** The proof is not at fault. Right after a change of the orderers, an orderer still signs under the previous config. */
const passingReasons: readonly (Reason | undefined)[] = ['other-members', 'incomplete'];

function drawFailure(error: unknown): Child {
  const { reason } = error as { reason?: Reason };
  const text = `${messageOf(error)}${reason ? ` (${reason})` : ''}`;
  if (error instanceof RequestError) return notice('warning', 'No proof.', text);
  if (error instanceof PasteError) return notice('warning', 'Not checked.', text);
  return passingReasons.includes(reason)
    ? notice('warning', 'The proof does not fit the present policy. Check it again.', text)
    : notice('bad', 'The proof is invalid.', text);
}

export function createProofCard(
  fileName: string,
  verification: Verification,
  { signal, redraw }: PageContext,
) {
  /** It holds only while the field for the genesis hash has the same text. */
  let checked: { readonly typed: string; readonly outcome: Child } | undefined;

  async function check(transaction: ShownTransaction, status: Status): Promise<void> {
    const [typed, trust] = [verification.readTyped(), verification.takeTrust(status)];
    try {
      if (trust === undefined) throw new PasteError(invalidTrustText);
      const { checkProof } = await loadLedger();
      const proof = await checkProof(transaction, trust, signal);
      checked = { typed, outcome: drawProof(proof, trust.isPasted) };
    } catch (error) {
      checked = { typed, outcome: drawFailure(error) };
    }
    redraw();
  }

  function drawProof(result: CheckedProof, isTrusted: boolean): Child {
    const { proof, policy, cosignerCount, consenterCount } = result;
    const signed = `${cosignerCount} of ${consenterCount} orderers have cosigned its log checkpoint.`;
    const doubt = isTrusted
      ? result.doubt
      : 'No genesis hash was pasted above, so the orderer could have made up the keys.';
    return [
      doubt === undefined
        ? notice(
            'good',
            'The proof is valid.',
            `${signed} Only this orderer says that the policy is current.`,
          )
        : notice('warning', 'The proof is consistent, but not proven.', `${signed} ${doubt}`),
      h(
        'div.actions',
        button(`Download proof, ${formatSize(new Blob([proof]).size)}`, () =>
          saveFile(fileName, proof),
        ),
        button('Download policy', () => saveFile('policy', policy)),
      ),
    ];
  }

  return (transaction: ShownTransaction, status: Status): Child =>
    card(
      'Proof',
      button('Check proof', () => void check(transaction, status)),
      h(
        'p.note',
        prose(
          `It proves this transaction to others, offline, and discloses no other one: \`verbatim verify proof ${fileName} --policy policy\``,
        ),
      ),
      element(
        'div',
        { id: 'proof', role: 'status' },
        checked?.typed === verification.readTyped() && checked.outcome,
      ),
    );
}
