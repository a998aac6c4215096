/** Shows the data of a transaction: as JSON, text or hex, and as a call of a chaincode. */
import { button, card, choice, facts, list, table } from '../../api/pages/layout.ts';
import { type Child, element, h, type Markup } from '../../api/pages/markup.ts';
import { saveFile } from '../dom.ts';
import { formatSize } from '../format.ts';
import type { ChaincodeAction } from '../ledger/decode-transaction.ts';
import { findForms, formatBriefly, formatPayload, type PayloadForm } from '../payload-text.ts';
import { drawIdentity } from './values.ts';

/** Bounds the size of the page, whatever a client has submitted. */
const itemsMax = 100;

/** The bytes are formatted once for each form, and not at each redraw. */
export function createPayloadView(
  fileName: string,
  bytes: Uint8Array,
  redraw: () => void,
): () => Child {
  const forms = findForms(bytes);
  let chosen = forms[0] ?? 'Hex';
  let content = drawBytes('Data', bytes, chosen);
  const onChoose = (form: PayloadForm) => {
    chosen = form;
    content = drawBytes('Data', bytes, form);
    redraw();
  };
  const save = button(`Download data (${formatSize(bytes.length)})`, () =>
    saveFile(fileName, bytes),
  );
  return () =>
    bytes.length === 0
      ? card('Data', undefined, h('p.note', 'The transaction has no data.'))
      : card(
          'Data',
          forms.length > 1 && choice('Form of the data', forms, chosen, onChoose),
          content,
          h('div.actions', save),
        );
}

export function drawBytes(label: string, bytes: Uint8Array, form: PayloadForm): Markup {
  const { text, isCut } = formatPayload(bytes, form);
  return h(
    'div',
    element(`pre.${form.toLowerCase()}`, { tabindex: 0, role: 'group', 'aria-label': label }, text),
    isCut && h('p.note', 'Only the beginning is shown. The download is complete.'),
  );
}

export function drawChaincodeActions(actions: readonly ChaincodeAction[]): Child {
  const shown = actions.slice(0, 10);
  return [
    shown.map(drawAction),
    actions.length > shown.length &&
      h('p.note', `${actions.length - shown.length} more calls are not shown.`),
  ];
}

function drawAction({
  chaincode,
  inputs,
  status,
  result,
  event,
  endorsers,
  keys,
}: ChaincodeAction): Child {
  const [name, ...values] = inputs;
  const code = (bytes: Uint8Array) => h('code', formatBriefly(bytes));
  const isCut = [values, endorsers, keys].some(({ length }) => length > itemsMax);
  return card(
    'Chaincode call',
    undefined,
    facts(
      ['Chaincode', chaincode],
      name !== undefined && ['Function', code(name)],
      values.length > 0 && ['Arguments', list(values.slice(0, itemsMax), code)],
      ['Response', [status, ' ', result.length > 0 && code(result)]],
      event !== '' && ['Event', event],
      ['Endorsers', list(endorsers.slice(0, itemsMax), drawIdentity)],
    ),
    keys.length > 0 &&
      table(
        'Keys that were read and written',
        [
          ['Access', ({ kind }) => kind],
          ['Key', ({ namespace, key }) => [h('bdi.note', namespace), ' ', h('code', key)]],
          [
            'Value',
            ({ value }) => (typeof value === 'string' ? h('span.note', value) : code(value)),
          ],
        ],
        keys.slice(0, itemsMax),
      ),
    h(
      'p.note',
      isCut && `Lists end after ${itemsMax} items. `,
      'Orderers check neither the endorsements nor the versions. Peers decide whether the transaction is valid.',
    ),
  );
}
