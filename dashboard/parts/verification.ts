/** The cards that verify in the browser: a block or a transaction step by step, and the proof of a transaction. */

import {
  badge,
  button,
  card,
  icon,
  literalInput,
  notice,
  type Tone,
} from '../../api/pages/layout.ts';
import { type Child, element, h, prose } from '../../api/pages/markup.ts';
import { messageOf } from '../../base/attempt.ts';
import type { Reason } from '../../ledger/verify/rejection.ts';
import { baseUrl, RequestError } from '../api.ts';
import { onSubmitted, saveFile } from '../dom.ts';
import { cleanPasted, formatSize, isDigest } from '../format.ts';
import type { CheckedProof, ShownTransaction } from '../ledger/inclusion.ts';
import type { Trust } from '../ledger/trusted-configs.ts';
import type { Shown } from '../ledger/verify.ts';
import type { Status } from '../monitor.ts';
import { loadLedger, type PageContext } from '../page.ts';
import { PasteError, type StepName, type StepResult, steps } from '../steps.ts';
import { readStored, writeStored } from '../storage.ts';

const storedName = `genesis ${baseUrl.pathname}`;

/** The genesis hash or the anchor with which this browser has last verified a page of this channel. */
const readPastedGenesis = (): string | undefined => readStored('localStorage', storedName);

/** An empty text stands for the hash that the orderer names. Undefined if the text is no hash and no anchor. */
function parseTrust(text: string, { chain }: Status): Trust | undefined {
  if (text.trim() === '') return { text: chain.genesis, isPasted: false };
  const isAnchor = text.includes('VERBATIM');
  const pasted = isAnchor ? text : cleanPasted(text);
  return isAnchor || isDigest(pasted) ? { text: pasted, isPasted: true } : undefined;
}

export function readTrust({ chain }: Status): Trust {
  const pasted = readPastedGenesis();
  return { text: pasted || chain.genesis, isPasted: !!pasted };
}

const invalidTrustText = 'A genesis hash has 64 hexadecimal digits.';

/** One verification. It holds only for what the page showed, and the hash that was pasted then. */
type Run = {
  readonly shown: Shown;
  readonly results: Map<StepName, StepResult>;
  isFinished: boolean;
};

export function createVerification({ signal, redraw }: PageContext) {
  let run: Run | undefined;
  let isInvalid = false;

  /** What the field holds. */
  let typed = readPastedGenesis() ?? '';

  /** What the field holds, for a check that begins now. The browser remembers it. */
  function takeTrust(status: Status): Trust | undefined {
    const trust = parseTrust(typed, status);
    isInvalid = trust === undefined;
    if (trust) writeStored('localStorage', storedName, trust.isPasted ? trust.text : undefined);
    return trust;
  }

  async function start(shown: Shown, status: Status): Promise<void> {
    const trust = takeTrust(status);
    run = undefined;
    if (trust === undefined) return redraw();
    const own: Run = { shown, results: new Map(), isFinished: false };
    const report = (step: StepName, result: StepResult) => {
      own.results.set(step, result);
      redraw();
    };
    run = own;
    report('genesis', { state: 'running', text: '' });
    try {
      const { verify } = await loadLedger();
      await verify(shown, trust, signal, report);
    } catch (error) {
      report('genesis', { state: 'interrupted', text: messageOf(error) });
    }
    own.isFinished = true;
    redraw();
  }

  function draw(shown: Shown, status: Status): Child {
    const isCurrent = (['block', 'details', 'rows', 'transaction'] as const).every(
      (name) => run?.shown[name] === shown[name],
    );
    const current = isCurrent ? run : undefined;
    const names = (Object.keys(steps) as StepName[]).filter(
      (name) => name !== 'creator' || shown.transaction,
    );
    const oninput = (event: Event) => {
      typed = (event.currentTarget as HTMLInputElement).value;
      run = undefined;
      isInvalid = false;
      redraw();
    };
    const field = element('input.hash', {
      id: 'genesis',
      value: typed,
      placeholder: '64 hexadecimal digits, or the text of a trust anchor',
      ...literalInput,
      'aria-invalid': `${isInvalid}`,
      'aria-describedby': 'verdict',
      oninput,
    });
    return card(
      'Verify in this browser',
      undefined,
      element(
        'form',
        { onsubmit: onSubmitted(() => void start(shown, status)) },
        element(
          'label',
          { for: 'genesis' },
          'Genesis hash from a source that you trust, or a trust anchor ',
          h('span.note', '(optional; verbatim get genesis or get anchor prints it)'),
        ),
        h('div.field', field, element('button.primary', { type: 'submit' }, 'Verify')),
      ),
      element(
        'div',
        { id: 'verdict', role: 'status' },
        isInvalid && h('p.notice.bad', invalidTrustText),
        current?.isFinished && drawVerdict(current.results),
      ),
      h(
        'ol.steps',
        names.map((name) => drawStep(name, current?.results.get(name))),
      ),
      h(
        'p.note',
        prose(
          'This page and its code came from the same orderer, which could have changed them. For a proof that does not depend on it, check a proof or a receipt with `verbatim verify`.',
        ),
      ),
    );
  }

  return { draw, takeTrust, readTyped: () => typed };
}

type Verification = ReturnType<typeof createVerification>;

function drawVerdict(results: Run['results']): Child {
  const [name = 'genesis', { state, text } = { state: 'failed', text: '' }] =
    [...results].at(-1) ?? [];
  if (state === 'failed')
    return notice('bad', `Failed at the step ${steps[name][0]}.`, 'Do not trust this page.');
  if (state === 'interrupted') return notice('warning', 'Not verified.', text);
  if (results.get('genesis')?.state !== 'passed') {
    return notice(
      'warning',
      'Consistent, but not proven.',
      'No genesis hash was pasted, so the orderer could have made up the whole chain.',
    );
  }
  if (
    [results.get('configs'), results.get('certificate')].some((each) => each?.state === 'unproven')
  )
    return notice(
      'warning',
      'Signed, but not confirmed.',
      prose('It follows a chain restart. `verbatim verify chain` asks all orderers.'),
    );
  const isUnsigned = results.get('creator')?.state === 'unproven';
  return notice(
    'good',
    'Signatures verified.',
    `This was certified in the chain with your genesis hash or trust anchor. Only this orderer says that no restore has abandoned it since.${isUnsigned ? ' Its creator is not proven.' : ''}`,
  );
}

const looks: Readonly<Record<StepResult['state'] | 'waiting', readonly [Tone, path: string]>> = {
  waiting: ['plain', ''],
  running: ['accent', 'M4 8h0M8 8h0M12 8h0'],
  passed: ['good', 'M3.5 8.5l3 3 6-7'],
  unproven: ['warning', 'M8 3.5v5.5M8 12.5h0'],
  interrupted: ['warning', 'M4 8h8'],
  failed: ['bad', 'M4.5 4.5l7 7M11.5 4.5l-7 7'],
};

function drawStep(name: StepName, result: StepResult | undefined): Child {
  const [title, description] = steps[name];
  const state = result?.state ?? 'waiting';
  const [tone, path] = looks[state];
  return element(
    'li',
    { 'data-step': name, 'data-state': state },
    h(`span.marker.${tone}`, icon(path)),
    h(
      'div',
      h('strong', title),
      ' ',
      result && (state === 'passed' ? h('span.unseen', state) : badge(tone, state)),
      h('p.note', result?.text || description),
    ),
  );
}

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

/** Verifies the proof of one transaction, and then offers it for download. */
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
