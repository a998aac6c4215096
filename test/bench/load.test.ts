/** The HTTP client of the load generator. */
import { createServer } from 'node:http';
import { type AddressInfo, createServer as createTcpServer, type Server } from 'node:net';
import { buffer } from 'node:stream/consumers';
import t, { type Test } from 'tap';
import { createSubmissionSender, prepareSubmission } from '../../bench/rest/submissions.ts';
import {
  type HttpResponse,
  headerIn,
  ResponseReader,
} from '../../coordination/connection/http-response.ts';

const response = (status: string, body: string, ...headers: string[]): string =>
  [`HTTP/1.1 ${status}`, ...headers, `Content-Length: ${body.length}`, '', body].join('\r\n');

t.test('http response: read from pieces of any size, one after another', async (t) => {
  const responses = [response('200 OK', ''), response('503 Busy', '[{}]', 'Retry-After: 3')];
  const text = responses.join('');
  for (let pieceBytes = 1; pieceBytes <= text.length; pieceBytes++) {
    const reader = new ResponseReader(1 << 26);
    const received: HttpResponse[] = [];
    for (const each of responses) {
      for (let at = 0; at < each.length; at += pieceBytes) {
        const result = reader.read(Buffer.from(each.slice(at, at + pieceBytes)));
        if (result === 'malformed') t.fail(`malformed in pieces of ${pieceBytes}`);
        else if (result !== undefined) received.push(result);
      }
    }
    t.match(received, [
      { status: 200, body: '' },
      { status: 503, body: '[{}]' },
    ]);
    t.strictSame(
      received.map(({ head }) => headerIn(head, 'retry-after')),
      [undefined, '3'],
    );
  }
});

const malformed = {
  'another protocol': 'SSH-2.0-OpenSSH\r\n\r\n',
  'an excessive length': 'HTTP/1.1 200 OK\r\ncontent-length: 99999999999\r\n\r\n',
  'endless headers': `HTTP/1.1 200 OK\r\n${'x'.repeat(1 << 16)}`,
};

const inexact = {
  'no length': 'HTTP/1.1 200 OK\r\n\r\n',
  'a length that is no number': 'HTTP/1.1 200 OK\r\ncontent-length: x\r\n\r\n',
  'more than one response': `${response('200 OK', '')}H`,
};

t.test('http response: malformed data is recognised', async (t) => {
  const read = (text: string) => new ResponseReader(1 << 26).read(Buffer.from(text));
  for (const [name, text] of Object.entries(malformed)) t.equal(read(text), 'malformed', name);
  for (const [name, text] of Object.entries(inexact))
    t.match(read(text), { body: /^$/, isExact: false }, name);
});

async function listen(t: Test, server: Server): Promise<number> {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.teardown(() => server.close());
  return (server.address() as AddressInfo).port;
}

/**
 * Starts a server that sends these responses in order, and then certifies everything. Status 0 ends
 * the connection. Returns its port, the received bodies and the number of connections.
 */
async function startFakeOrderer(
  t: Test,
  responses: readonly (readonly [status: number, items: object[]])[],
) {
  const received = { bodies: [] as Buffer[], connections: 0 };
  const server = createServer(async (request, response) => {
    received.bodies.push(await buffer(request));
    const [status, items] = responses[received.bodies.length - 1] ?? [200, []];
    const body = JSON.stringify(items);
    const headers = { 'verbatim-rejected': items.length, 'content-length': body.length };
    if (status === 0) request.socket.destroy();
    else response.writeHead(status, headers).end(body);
  });
  server.on('connection', () => received.connections++);
  return { port: await listen(t, server), received };
}

t.test('load: resends a list to the next orderer until all of it is certified', async (t) => {
  const full = { status: 503, problem: { code: 'pool-full' } };
  const first = await startFakeOrderer(t, [
    [0, []],
    [503, [{}]],
    [202, []],
  ]);
  const second = await startFakeOrderer(t, [[200, [full]]]);
  const sender = createSubmissionSender([first.port, second.port]);
  const list = Buffer.from('a list');
  const submission = prepareSubmission(list);
  t.match(await sender.sendUntilConfirmed(submission), { rejected: 3, lastSentMs: Number });
  sender.stop();
  t.equal(await sender.sendUntilConfirmed(submission), undefined);
  t.strictSame(first.received.bodies, [list, list]);
  t.strictSame(second.received.bodies, [list, list]);
});

t.test('load: sends changed lists on the same connection', async (t) => {
  const { port, received } = await startFakeOrderer(t, []);
  const sender = createSubmissionSender([port]);
  const submission = prepareSubmission(Buffer.from('list 0'));
  for (const digit of ['1', '2', '3']) {
    submission.body.write(digit, 5);
    t.match(await sender.sendUntilConfirmed(submission), { rejected: 0 });
  }
  sender.stop();
  t.strictSame(received.bodies.map(String), ['list 1', 'list 2', 'list 3']);
  t.equal(received.connections, 1);
});

t.test('load: ends on a rejection that is not temporary', async (t) => {
  const conflict = { status: 409, problem: { code: 'identity-conflict' } };
  const { port } = await startFakeOrderer(t, [[200, [conflict]]]);
  const sender = createSubmissionSender([port]);
  t.teardown(() => sender.stop());
  const sent = sender.sendUntilConfirmed(prepareSubmission(Buffer.from('a list')));
  await t.rejects(sent, /\b200 .*identity-conflict/);
});

t.test('load: ends on a malformed response', async (t) => {
  for (const text of ['hello\r\n\r\n', ...Object.values(inexact)]) {
    const server = createTcpServer((socket) => socket.once('data', () => socket.end(text)));
    const sender = createSubmissionSender([await listen(t, server)]);
    t.teardown(() => sender.stop());
    const sent = sender.sendUntilConfirmed(prepareSubmission(Buffer.from('a list')));
    await t.rejects(sent, /HTTP/);
  }
});
