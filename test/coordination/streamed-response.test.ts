import t from 'tap';
import { ResponseReader } from '../../coordination/connection/http-response.ts';
import {
  StreamedResponse,
  type StreamState,
} from '../../coordination/connection/streamed-response.ts';

/** All pieces lie in the same memory, as those of a socket do. */
function readInPieces(text: string, pieceBytes: number) {
  let body = '';
  const response = new StreamedResponse((bytes) => {
    body += bytes.toString();
  });
  const memory = Buffer.alloc(pieceBytes);
  let state: StreamState = 'open';
  for (let at = 0; at < text.length && state === 'open'; at += pieceBytes)
    state = response.read(memory.subarray(0, memory.write(text.slice(at, at + pieceBytes))));
  return [response.status, body, state];
}

const chunked = 'HTTP/1.1 200 OK\r\nTransfer-Encoding: Chunked\r\n\r\n';

t.test('streamed response: the body is the same in pieces of any size', async (t) => {
  for (const [text, ...expected] of [
    [`${chunked}2\r\n\r\n\r\nA;a=b\r\n0123456789\r\n0\r\n\r\n`, 200, '\r\n0123456789', 'complete'],
    [`${chunked}5\r\nabc`, 200, 'abc', 'open'],
    ['HTTP/1.1 200 OK\r\nconnection: close\r\n\r\n0\r\n\r\n', 200, '0\r\n\r\n', 'open'],
    ['HTTP/1.1 410 Gone\r\nContent-Length: 2\r\n\r\n{}more', 410, '{}', 'complete'],
    ['HTTP/1.0 502 Bad Gateway\r\nContent-Length: 0\r\n\r\n', 502, '', 'complete'],
    [`${chunked}1\r\nab\r\n-1\r\n`, 200, 'a', 'malformed'],
    [`${chunked}1\r\nabc\r\n1\r\nd`, 200, 'a', 'malformed'],
    [`${chunked}100000000\r\n`, 200, '', 'malformed'],
    [`${chunked}\r\n\r\n`, 200, '', 'malformed'],
    ['SSH-2.0\r\n\r\n', 0, '', 'malformed'],
  ] as const) {
    const results = Array.from(text, (_, index) => readInPieces(text, index + 1));
    t.strictSame(results, Array(text.length).fill(expected), JSON.stringify(text));
  }
});

t.test('streamed response: a head or a line without an end is malformed', async (t) => {
  t.equal(readInPieces(`HTTP/1.1 200 ${'x'.repeat(70_000)}`, 1_000)[2], 'malformed');
  t.equal(readInPieces(`${chunked}1;${'x'.repeat(300)}`, 100)[2], 'malformed');
});

/** The total length of the texts that `read` searches. */
function countSearched(read: () => void): number {
  const { indexOf } = String.prototype;
  let characters = 0;
  String.prototype.indexOf = function (this: string, ...args) {
    characters += this.length;
    return indexOf.apply(this, args);
  };
  try {
    read();
  } finally {
    String.prototype.indexOf = indexOf;
  }
  return characters;
}

t.test('response readers: the work is linear if a response arrives byte by byte', async (t) => {
  const body = 'b'.repeat(2_000);
  const text = `HTTP/1.1 200 OK\r\nA: ${'a'.repeat(2_000)}\r\nContent-Length: 2000\r\n\r\n${body}`;
  const reader = new ResponseReader(text.length);
  const bodies: unknown[] = [];
  const counts = [
    countSearched(() => bodies.push(readInPieces(text, 1)[1])),
    countSearched(() => {
      for (const character of text) {
        const response = reader.read(Buffer.from(character));
        if (typeof response === 'object') bodies.push(response.body);
      }
    }),
  ];
  t.strictSame(bodies, [body, body]);
  for (const count of counts) t.ok(count > 0 && count < 10 * text.length, `${count} characters`);
});
