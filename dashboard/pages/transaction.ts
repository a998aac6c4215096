/** One transaction: its status and place, and what its envelope contains. */

import type { TransactionJson } from '../../api/formats/json-types.ts';
import { badge, button, card, copyable, facts } from '../../api/pages/layout.ts';
import { type Child, element, h, link, prose } from '../../api/pages/markup.ts';
import { messageOf } from '../../base/attempt.ts';
import { curlLine, getBytes, getJson } from '../api.ts';
import { saveFile } from '../dom.ts';
import { formatCount, formatSize, formatTime, isBlockNumber } from '../format.ts';
import type { DecodedTransaction } from '../ledger/decode-transaction.ts';
import type { Shown } from '../ledger/verify.ts';
import type { Status } from '../monitor.ts';
import { Loaded, loadLedger, type Page, type PageContext } from '../page.ts';
import { drawConfig } from '../parts/config.ts';
import { createPayloadView, drawBytes, drawChaincodeActions } from '../parts/payload.ts';
import { blockLink, creatorUrl, drawTime } from '../parts/values.ts';
import { createProofCard, createVerification } from '../parts/verification.ts';
import { getBlock } from './block.ts';

/** What exists once the transaction is certified. */
type Contents = {
  readonly shown: Shown;
  readonly decoded: DecodedTransaction;
  readonly draw: () => Child;
};

const stageNotes: Readonly<Record<TransactionJson['status'], string>> = {
  admitted: 'It waits in the pool of this orderer.',
  decided: 'Its position is fixed, and its block is being signed.',
  certified: 'A quorum has signed its block.',
};

export function createTransactionPage(id: string, context: PageContext): Page {
  const { signal, redraw } = context;
  const path = `v1/transactions/${id}`;
  const stem = id.slice(0, 12);
  const transaction = new Loaded<TransactionJson>();
  const contents = new Loaded<Contents>();
  const verification = createVerification(context);
  const drawProof = createProofCard(`${stem}.tlog-proof`, verification, context);
  let attempt = 0;
  let downloadError: unknown;

  async function refresh(status: Status): Promise<void> {
    if (transaction.value !== undefined && transaction.value.status !== 'certified') attempt++;
    await transaction.update(`${attempt}`, status, () => getJson(path, signal));
    const json = transaction.value;
    if (json?.status !== 'certified') return;
    redraw();
    await contents.update(id, status, () => loadContents(json));
  }

  async function loadContents({ block: place }: TransactionJson): Promise<Contents> {
    if (place === undefined || !isBlockNumber(place.number))
      throw new Error('The orderer names no block.');
    const block = await getBlock(place.number, signal);
    const envelope = await getBytes(path, signal);
    const { decodeTransaction, readBlockDetails } = await loadLedger();
    const decoded = decodeTransaction(envelope);
    const details = block.kind === 'config' ? await readBlockDetails(block, signal) : undefined;
    const drawData = createPayloadView(`data-${stem}.bin`, decoded.data, redraw);
    const meaning = [
      details?.config && drawConfig(details.config),
      drawChaincodeActions(decoded.actions),
    ];
    const saveEnvelope = () => saveFile(`envelope-${stem}.pb`, envelope);
    const rawBytes = card(
      'Raw bytes',
      undefined,
      h(
        'details',
        h('summary', `The envelope, ${formatSize(envelope.length)}`),
        drawBytes('Envelope', envelope, 'Hex'),
      ),
      h('div.actions', button('Download envelope', saveEnvelope)),
    );
    const shown = { block, name: place.number, details, transaction: { id, place, envelope } };
    return { shown, decoded, draw: () => [meaning, drawData(), rawBytes] };
  }

  async function downloadReceipt(): Promise<void> {
    downloadError = undefined;
    try {
      saveFile(
        `receipt-${stem}.json`,
        await getBytes(`${path}/receipt`, signal, 'application/json'),
      );
    } catch (error) {
      downloadError = error;
    }
    redraw();
  }

  const drawReceipt = () =>
    card(
      'Receipt',
      button('Download receipt', downloadReceipt),
      h(
        'p.note',
        prose(
          `It discloses all transactions of the block, and proves the place of this one offline: \`verbatim verify receipt receipt-${stem}.json\``,
        ),
      ),
      downloadError !== undefined &&
        element('p.notice.bad', { role: 'alert' }, messageOf(downloadError)),
    );

  function draw(status: Status): Child {
    const json = transaction.value;
    if (json === undefined) return h('div.card', transaction.drawMissing(status));
    const summary = drawSummary(id, json, contents.value);
    if (json.status !== 'certified') return summary;
    return h(
      'div.columns.even',
      h(
        'div.stack',
        summary,
        contents.draw(status, (value) => value.draw()),
      ),
      h(
        'div.stack',
        contents.value && [
          verification.draw(contents.value.shown, status),
          status.cluster.proofs === true && drawProof(contents.value.shown.transaction!, status),
          drawReceipt(),
        ],
      ),
    );
  }

  return {
    getTitle: () => 'Transaction',
    refresh,
    draw,
    getCommands: () =>
      contents.value === undefined
        ? [curlLine(path)]
        : [
            curlLine(`${path}?decode=base64`),
            curlLine(path, "-H 'Accept: application/octet-stream'", '-o envelope.pb'),
            curlLine(`${path}/receipt`, '-o receipt.json'),
          ],
  };
}

function drawSummary(
  id: string,
  { status, block: place }: TransactionJson,
  contents: Contents | undefined,
): Child {
  const { type, creator, time } = contents?.decoded ?? {};
  const isUnchecked =
    contents?.shown.block.writers === 'anyone' && contents.shown.block.kind !== 'config';
  return card(
    'Summary',
    undefined,
    facts(
      ['Id', copyable('the id', id)],
      [
        'Status',
        [
          badge(status === 'certified' ? 'good' : 'warning', status),
          ' ',
          h('span.note', stageNotes[status]),
        ],
      ],
      place !== undefined && [
        'Place',
        [blockLink(place.number), `, index ${formatCount(place.index)}`],
      ],
      place?.time !== undefined && ['Ordered', drawTime(place.time)],
      typeof time === 'string' && [
        'Created',
        [formatTime(time), ' ', h('span.note', 'as its creator says')],
      ],
      type !== undefined && ['Type', type],
      !!creator && [
        'Creator',
        [
          creator.mspId === ''
            ? h('span.note', 'no MSP id')
            : link(creatorUrl(creator.mspId), h('bdi', creator.mspId)),
          isUnchecked &&
            h(
              'p.note',
              'Anyone may write to this channel: the orderers did not check the signature.',
            ),
        ],
      ],
      !!creator && [
        'Fingerprint',
        link(creatorUrl(creator.fingerprint), h('code', creator.fingerprint)),
      ],
    ),
  );
}
