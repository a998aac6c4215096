/** Shows the data of a transaction: as JSON, text or hex, and as a call of a chaincode. */
import { button, card, choice, facts, list, table } from '../../api/pages/layout.ts';
import { type Child, element, h, type Markup } from '../../api/pages/markup.ts';
import { attempt, succeeds } from '../../base/attempt.ts';
import { saveFile } from '../dom.ts';
import { formatSize } from '../format.ts';
import type { ChaincodeAction } from '../ledger/decode-transaction.ts';
import { drawIdentity } from './values.ts';

type PayloadForm = 'JSON' | 'Text' | 'Hex';

/** A page shows no more than this. The user can download the rest. */
const textLengthMax = 65_536;
const hexBytesMax = 4096;
const indentsMax = 20;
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

/** Undefined unless the bytes are UTF-8. A byte order mark is kept, so that the page shows it. */
function decodeText(bytes: Uint8Array): string | undefined {
  return attempt(() => new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes));
}

/** The forms that suit the bytes, the best one first. */
function findForms(bytes: Uint8Array): readonly PayloadForm[] {
  const text = decodeText(bytes);
  if (text === undefined) return ['Hex'];
  if (/^\s*[[{]/.test(text) && succeeds(() => JSON.parse(text))) return ['JSON', 'Text', 'Hex'];
  const controls = text.match(/(?![\t\n\r])\p{Cc}/gu)?.length ?? 0;
  return 10 * controls > text.length ? ['Hex', 'Text'] : ['Text', 'Hex'];
}

function formatPayload(bytes: Uint8Array, form: PayloadForm) {
  if (form === 'Hex')
    return { text: hexDump(bytes.subarray(0, hexBytesMax)), isCut: bytes.length > hexBytesMax };
  const whole = decodeText(bytes) ?? '';
  const text = form === 'JSON' ? indentJson(whole) : whole;
  return { text: text.slice(0, textLengthMax), isCut: text.length > textLengthMax };
}

/** Changes only white space. Parsing would round large numbers, and hide repeated members. */
function indentJson(json: string): string {
  let depth = 0;
  let text = '';
  const newLine = () => `\n${'  '.repeat(Math.min(depth, indentsMax))}`;
  for (const [token] of json.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"|\[\s*\]|\{\s*\}|\S/g)) {
    if (text.length > textLengthMax) break;
    if (token === '{' || token === '[') depth++;
    if (token === '}' || token === ']') {
      depth--;
      text += newLine();
    }
    text += token === ':' ? ': ' : token;
    if (token === '{' || token === '[' || token === ',') text += newLine();
  }
  return text;
}

const toHexDigits = (bytes: Uint8Array, separator = ''): string =>
  Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join(separator);

function hexDump(bytes: Uint8Array): string {
  const lines: string[] = [];
  for (let at = 0; at < bytes.length; at += 16) {
    const row = bytes.subarray(at, at + 16);
    const ascii = String.fromCharCode(...row.map((byte) => (byte >= 32 && byte < 127 ? byte : 46)));
    lines.push(
      `${at.toString(16).padStart(4, '0')}  ${toHexDigits(row, ' ').padEnd(47)}  ${ascii}`,
    );
  }
  return lines.join('\n');
}

/** One line for a table: the beginning of the text, or of the hex digits. */
function formatBriefly(bytes: Uint8Array): string {
  const isText = findForms(bytes)[0] !== 'Hex';
  const text = isText ? (decodeText(bytes) ?? '') : `0x${toHexDigits(bytes.subarray(0, 200))}`;
  const lengthMax = isText ? 300 : 66;
  return text.length > lengthMax ? `${text.slice(0, lengthMax)}… (${bytes.length} bytes)` : text;
}
