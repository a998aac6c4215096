/** HTTP/1.1: the fast path for submissions, and the readers of headers, queries and forms. */

import { strict as assert } from 'node:assert';
import { BlockList, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { findClientAddress } from '../../../api/access/rate-limits.ts';
import { BrowserAccess } from '../../../api/http/browser-access.ts';
import { defaultLimits } from '../../../api/http/limits.ts';
import { bodyEncodingOf, mediaTypeOf, negotiateMediaType } from '../../../api/http/media-types.ts';
import { forwardedPrefix } from '../../../api/http/respond.ts';
import { ResponseBufferLimit } from '../../../api/http/response-buffers.ts';
import { parseSimpleHead } from '../../../api/http/simple-head.ts';
import { SubmissionConnection } from '../../../api/http/submission-connection.ts';
import { locateChannel, withoutBaseUrl } from '../../../api/rest/channel-urls.ts';
import { blockStart, integerParameter, query } from '../../../api/rest/route-schemas.ts';
import { createValidator } from '../../../api/rest/validation.ts';
import { readForm } from '../../../fabric/participation/multipart.ts';
import { anyCount, inPieces, repeated } from '../../support/fuzz-inputs.ts';
import type { SeededRandom } from '../../support/seeded-random.ts';
import type { Target } from '../target.ts';

const words = [...' \t,;="\\/:.a1[é', 'chunked', 'q=', '; a="', '::', 'https://', '\r\n--b', '&a='];

/** A text with a long run of one or two words. */
function anyValue(random: SeededRandom, bytesMax: number): string {
  const word = (): string => random.pick(words);
  const unit = Buffer.from(random.chance(0.6) ? word() : word() + word(), 'latin1');
  return word() + repeated(random, unit, bytesMax).toString('latin1') + word();
}

function anyRequest(random: SeededRandom): string {
  const body = 'x'.repeat(anyCount(random, 500));
  const lines = ['POST /v1/transactions HTTP/1.1', 'Host: a', `Content-Length: ${body.length}`];
  if (random.chance(0.2))
    lines.push(`${random.pick(['Accept', 'Content-Type', 'A'])}:${anyValue(random, 1_900)}`);
  return `${lines.join('\r\n')}\r\n\r\n${body}`;
}

const anyForm = (random: SeededRandom): string =>
  `--b\r\nContent-Disposition: form-data; name="a"${anyValue(random, 9_000)}\r\n\r\n${anyValue(random, 9_000)}\r\n--b--`;

const countTimers = (): number =>
  process.getActiveResourcesInfo().filter((kind) => kind === 'Timeout').length;

/** No byte is lost or served twice, and the memory of incomplete bodies returns to the budget. */
async function runConnection(input: Buffer, random: SeededRandom): Promise<void> {
  const socket = new Duplex({ read() {}, write: (_bytes, _encoding, done) => done() });
  const bodyBudget = { bytes: 10_000 };
  const timersBefore = countTimers();
  let served = '';
  let isHandedOver = false;
  new SubmissionConnection(Object.assign(socket, { setTimeout() {} }) as unknown as Socket, {
    limits: defaultLimits,
    responseBuffers: new ResponseBufferLimit(1 << 20),
    bodyBudget,
    findResponder(text) {
      const head = parseSimpleHead(text);
      const respond = async (_socket: Socket, body: Uint8Array): Promise<string> => {
        assert.equal(body.length, head?.contentLength);
        served += `${text}\r\n\r\n${(body as Buffer).toString('latin1')}`;
        return 'response';
      };
      return head && { bodyBytes: head.contentLength, respond };
    },
    handOver() {
      isHandedOver = true;
      socket.on('data', (rest: Buffer) => {
        served += rest.toString('latin1');
      });
    },
    rejectIncomplete() {},
  });
  for (const piece of inPieces(random, input)) socket.push(piece);
  // Each pipelined request takes a turn.
  let servedBefore: number;
  do {
    servedBefore = served.length;
    await nextTurn();
    await nextTurn();
    assert(bodyBudget.bytes >= 0, 'incomplete bodies stay within their budget');
  } while (socket.readableLength > 0 || served.length > servedBefore);
  socket.destroy();
  await nextTurn();
  const text = input.toString('latin1');
  assert(isHandedOver ? served === text : text.startsWith(served), 'each byte is served once');
  assert.equal(bodyBudget.bytes, 10_000);
  assert(countTimers() <= timersBefore, 'a closed connection leaves no timer');
}

const browsers = new BrowserAccess({ hosts: ['example.com'] });
const validate = createValidator(query({ a: integerParameter('', 0, 9, 0), b: blockStart }));

function runHeaderReaders(value: string): void {
  negotiateMediaType(value, ['application/json', 'text/html']);
  mediaTypeOf(value);
  bodyEncodingOf({ 'transfer-encoding': value, 'content-encoding': value });
  forwardedPrefix({ headers: { 'x-forwarded-prefix': value } });
  findClientAddress('::1', { 'x-forwarded-for': value }, new BlockList());
  browsers.check({ headers: { host: value, origin: value } });
  const headers = { origin: 'http://example.com', 'access-control-request-headers': value };
  browsers.corsHeaders({ method: 'OPTIONS', headers });
  validate({ a: value });
  validate({ b: value });
  locateChannel(withoutBaseUrl(`/channels/${value}`), undefined, '');
}

function runForm(contentType: string, body: Buffer): void {
  try {
    readForm(contentType, body);
  } catch (error) {
    assert.match((error as Error).message, /^multipart: /);
  }
}

export const target: Target = {
  generate(random) {
    const requests = () =>
      Array.from({ length: anyCount(random, 40) }, () => anyRequest(random)).join('');
    const text = random.pick([requests, () => anyValue(random, 16_000), () => anyForm(random)])();
    return Buffer.from(text, 'latin1');
  },
  async run(input, random) {
    const text = input.toString('latin1');
    if (text.startsWith('POST')) return runConnection(input, random);
    if (text.startsWith('--')) return runForm('multipart/form-data; boundary=b', input);
    runForm(`multipart/form-data${text}`, input);
    return runHeaderReaders(text);
  },
  stepsPerByteMax: 150,
  stepsFixedMax: 2_000,
};
