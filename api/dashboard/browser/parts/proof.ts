/** The card that verifies the proof of one transaction, and then offers it for download. */
import { button, card, notice } from '../../layout.ts';
import { type Child, element, h, prose } from '../../markup.ts';
import { RequestError } from '../api.ts';
import { saveFile } from '../dom.ts';
import { formatSize } from '../format.ts';
import type { CheckedProof } from '../ledger/check-proof.ts';
import type { ShownTransaction } from '../ledger/inclusion.ts';
import { loadLedger } from '../load-ledger.ts';
import type { Status } from '../monitor.ts';
import { describeError, type PageContext } from '../page.ts';
import { readTrust } from './verification.ts';

type Outcome = (CheckedProof & { readonly isTrusted: boolean }) | { readonly error: unknown };

const encode = (text: string): Uint8Array => new TextEncoder().encode(text);

export function createProofCard(fileName: string, { signal, redraw }: PageContext) {
  let outcome: Outcome | undefined;

  async function check(transaction: ShownTransaction, status: Status): Promise<void> {
    const trust = readTrust(status);
    try {
      const { checkProof } = await loadLedger();
      const checked = await checkProof(transaction, trust, signal);
      outcome = { ...checked, isTrusted: trust.isPasted };
    } catch (error) {
      outcome = { error };
    }
    redraw();
  }

  function drawOutcome(result: Outcome): Child {
    if ('error' in result) {
      const { error } = result;
      return error instanceof RequestError
        ? notice('warning', 'No proof.', describeError(error))
        : notice('bad', 'The proof is invalid.', describeError(error));
    }
    const { proof, policy, cosignerCount, consenterCount, isTrusted } = result;
    const signed = `${cosignerCount} of ${consenterCount} orderers have cosigned its checkpoint.`;
    const doubt = isTrusted
      ? result.doubt
      : 'No genesis hash was verified above, so the orderer could have made up the keys.';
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
        button(`Download proof, ${formatSize(encode(proof).length)}`, () =>
          saveFile(fileName, encode(proof)),
        ),
        button('Download policy', () => saveFile('policy', encode(policy))),
      ),
    ];
  }

  const draw = (transaction: ShownTransaction, status: Status): Child =>
    card(
      'Proof',
      button('Check proof', () => void check(transaction, status)),
      h(
        'p.note',
        prose(
          `It proves this transaction to others, offline, and discloses no other one: \`verbatim verify proof ${fileName} --policy policy\``,
        ),
      ),
      element('div', { id: 'proof', role: 'status' }, outcome && drawOutcome(outcome)),
    );

  return { draw };
}
