import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import t from 'tap';
import { Connection } from '../../../../fabric/grpc/http2/connection.ts';
import { encodeNumber, frameTypes as types } from '../../../../fabric/grpc/http2/frames.ts';
import { encodeHeaders } from '../../../../fabric/grpc/http2/headers.ts';
import { encodeSettings } from '../../../../fabric/grpc/http2/settings.ts';
import {
  dependencies,
  frame,
  greeting,
  message,
  preface,
  RawHttp2Client,
  request,
  requestHeaders,
} from '../../support/raw-http2.ts';

const send = (...frames: readonly Buffer[]) => new RawHttp2Client().send(greeting, ...frames);
const zeros = (count: number): Buffer => Buffer.alloc(count);
const open = (stream: number, flags = 4): Buffer =>
  request(stream, requestHeaders('/silent'), flags);
const withHeaders = (changes: Record<string, string>): Buffer =>
  request(1, { ...requestHeaders(), ...changes });
const without = (name: string): Buffer =>
  request(1, Object.fromEntries(Object.entries(requestHeaders()).filter(([key]) => key !== name)));
const data = (flags: number, bytes = message(zeros(1))): Buffer =>
  frame(types.data, flags, 1, bytes);
const windowUpdate = (stream: number, bytes: number): Buffer =>
  encodeNumber(types.windowUpdate, stream, bytes);
const cancel = (stream: number): Buffer => encodeNumber(types.resetStream, stream, 8);

const cases: Readonly<Record<string, Readonly<Record<string, readonly Buffer[]>>>> = {
  // PROTOCOL_ERROR
  'GOAWAY 1': {
    'DATA on stream 0': [frame(types.data, 0, 0)],
    'DATA on an idle stream': [data(0)],
    'DATA on a stream of the server': [open(3), frame(types.data, 0, 2)],
    'too much padding': [open(1), frame(types.data, 8, 1, Buffer.of(1))],
    'HEADERS on stream 0': [open(0)],
    'HEADERS on a stream of the server': [open(3), open(2)],
    'a lower stream': [open(5), open(3)],
    'a stream that is used again': [open(1), cancel(1), open(1)],
    'PRIORITY on stream 0': [frame(types.priority, 0, 0, zeros(5))],
    'a stream that depends on itself': [frame(types.priority, 0, 1, Buffer.of(0, 0, 0, 1, 0))],
    'RST_STREAM on stream 0': [cancel(0)],
    'RST_STREAM on an idle stream': [cancel(1)],
    'SETTINGS on a stream': [open(1), frame(types.settings, 0, 1)],
    'an invalid setting for push': [encodeSettings([[2, 2]])],
    'an invalid setting before a valid one': [
      encodeSettings([
        [5, 1],
        [5, 16_384],
      ]),
    ],
    PUSH_PROMISE: [open(1), frame(types.pushPromise, 4, 1, zeros(4))],
    'PING on a stream': [frame(types.ping, 0, 1, zeros(8))],
    'GOAWAY on a stream': [frame(types.goAway, 0, 1, zeros(8))],
    'WINDOW_UPDATE of 0': [windowUpdate(0, 0)],
    'WINDOW_UPDATE on an idle stream': [windowUpdate(1, 1)],
    'CONTINUATION without HEADERS': [open(1), frame(types.continuation, 4, 1)],
    'CONTINUATION on another stream': [open(1, 0), frame(types.continuation, 4, 3)],
    'an unknown frame within headers': [open(1, 0), frame(77, 0, 1)],
  },
  // FLOW_CONTROL_ERROR
  'GOAWAY 3': {
    'a large window of the connection': [windowUpdate(0, 2 ** 31 - 1)],
    'a large initial window': [encodeSettings([[4, 2 ** 31]])],
    'a setting that makes a window too large': [
      open(1),
      windowUpdate(1, 2 ** 30),
      encodeSettings([[4, 2 ** 30]]),
    ],
  },
  // FRAME_SIZE_ERROR
  'GOAWAY 6': {
    'a short PRIORITY': [frame(types.priority, 0, 1, zeros(4))],
    'a short RST_STREAM': [open(1), frame(types.resetStream, 0, 1, zeros(3))],
    'an acknowledgement with settings': [frame(types.settings, 1, 0, zeros(6))],
    'a part of a setting': [frame(types.settings, 0, 0, zeros(3))],
    'a short PING': [frame(types.ping, 0, 0, zeros(6))],
    'a short GOAWAY': [frame(types.goAway, 0, 0, zeros(4))],
    'a short WINDOW_UPDATE': [frame(types.windowUpdate, 0, 0, zeros(3))],
  },
  'RST_STREAM 1': {
    'a name in upper case': [withHeaders({ Name: 'x' })],
    'a value with a line break': [withHeaders({ name: 'x\ny' })],
    'a value that ends with a space': [withHeaders({ name: 'x ' })],
    'a header of HTTP/1.1': [withHeaders({ connection: 'close' })],
    'another TE than trailers': [withHeaders({ te: 'gzip' })],
    'a late pseudo-header': [withHeaders({ ':authority': 'x' })],
    'a pseudo-header of responses': [request(1, { ':status': '200', ...requestHeaders() })],
    'a repeated pseudo-header': [
      frame(types.headers, 4, 1, Buffer.concat([Buffer.of(0x83), encodeHeaders(requestHeaders())])),
    ],
    'no method': [without(':method')],
    'no scheme': [without(':scheme')],
    'an empty path': [withHeaders({ ':path': '' })],
    'more data than announced': [withHeaders({ 'content-length': '1' }), data(0)],
    'less data than announced': [withHeaders({ 'content-length': '7' }), data(1)],
    'trailers that do not end the stream': [open(1), request(1, { name: 'x' })],
    'trailers with a pseudo-header': [open(1), open(1, 5)],
    'WINDOW_UPDATE of 0 on a stream': [open(1), windowUpdate(1, 0)],
  },
  'RST_STREAM 3': { 'a large window of a stream': [open(1), windowUpdate(1, 2 ** 31 - 1)] },
  // STREAM_CLOSED
  'RST_STREAM 5': {
    'DATA after the end': [open(1, 5), data(0), data(0)],
    'HEADERS after the end': [open(1, 5), request(1, { name: 'x' }, 5)],
    'DATA after RST_STREAM': [open(1), cancel(1), data(0)],
  },
  '': {
    'an unknown frame': [frame(77, 255, 9, zeros(3))],
    'many unknown settings': [encodeSettings(Array(100).fill([77, 1]))],
    'PRIORITY on an idle stream': [frame(types.priority, 0, 9, zeros(5)), open(1)],
    'trailers, and the right length': [
      withHeaders({ 'content-length': '6', te: 'trailers' }),
      data(0),
      request(1, { name: 'x' }, 5),
    ],
    'frames on a stream that the server has ended': [
      withHeaders({ ':method': 'GET' }),
      data(0),
      windowUpdate(1, 1),
      request(1, { name: 'x' }, 5),
      cancel(1),
    ],
  },
};

t.test('HTTP/2: each broken rule of RFC 9113 gets its error', async (t) => {
  for (const [expected, inputs] of Object.entries(cases))
    for (const [name, frames] of Object.entries(inputs))
      t.equal((await send(...frames)).errors.join(), expected, name);
  const client = await new RawHttp2Client().send(preface, open(1));
  t.strictSame(client.errors, ['GOAWAY 1'], 'no SETTINGS first');
});

t.test('HTTP/2: a stream error leaves the other streams working', async (t) => {
  const client = await send(withHeaders({ Name: 'x' }), request(3, requestHeaders(), 5));
  t.equal(client.headers['grpc-status'], '0');
});

t.test('HTTP/2: the first headers after a smaller table begin with its size', async (t) => {
  const ended = (stream: number) => request(stream, requestHeaders(), 5);
  const { frames } = await send(encodeSettings([[1, 0]]), ended(1), ended(3));
  const blocks = frames.filter(({ type }) => type === types.headers);
  t.strictSame(
    blocks.map(({ payload }) => payload[0]),
    [0x20, 0],
  );
});

t.test('gRPC: a request that is no call gets a status of HTTP', async (t) => {
  const headersOf = async (changes: Record<string, string>) =>
    (await send(withHeaders(changes))).headers;
  t.has(await headersOf({ ':method': 'GET' }), { ':status': '405', allow: 'POST' });
  t.has(await headersOf({ 'content-type': 'application/grpc-web' }), { ':status': '415' });
  t.has(await headersOf({ 'grpc-timeout': '5s' }), { ':status': '400', 'grpc-status': '13' });
  t.strictSame(await headersOf({ 'content-type': 'application/grpc+proto' }), {});
});

t.test('gRPC: a call ends at its deadline', async (t) => {
  const distant = await send(withHeaders({ 'grpc-timeout': '99999999H' }));
  const unread = await send(
    encodeSettings([[4, 0]]),
    withHeaders({ 'grpc-timeout': '50m' }),
    data(0),
  );
  const client = await send(withHeaders({ 'grpc-timeout': '50m' }));
  while (client.headers['grpc-status'] === undefined || unread.errors.length === 0) await sleep(10);
  t.equal(client.headers['grpc-status'], '4');
  t.strictSame(unread.errors, ['RST_STREAM 8'], 'also if trailers would have to wait');
  t.strictSame(distant.headers, {});
});

t.test('gRPC: a compressed message is refused with the encodings that are accepted', async (t) => {
  const compressed = data(0, message(zeros(1), 1));
  const gzip = withHeaders({ 'grpc-encoding': 'gzip' });
  t.has((await send(gzip, compressed)).headers, {
    'grpc-status': '12',
    'grpc-accept-encoding': 'identity',
  });
  t.has((await send(gzip, data(1))).headers, { 'grpc-status': '0' }, 'one that is not compressed');
  t.has((await send(withHeaders({}), compressed)).headers, { 'grpc-status': '13' });
});

function skipReason(): string | false {
  return !existsSync('/usr/bin/nghttp') && 'nghttp is not installed';
}

t.test(
  'HTTP/2: nghttp reads a response without a header table',
  { skip: skipReason() },
  async (t) => {
    const server = createServer(
      (socket) =>
        new Connection(
          socket.on('error', () => {}),
          dependencies(),
        ),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    t.teardown(() => server.close());
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/echo`;
    const headers = ['-H', ':method: POST', '-H', 'content-type: application/grpc'];
    const { stdout } = await promisify(execFile)('/usr/bin/nghttp', [
      '-v',
      '-c',
      '0',
      ...headers,
      url,
    ]);
    t.match(stdout, 'grpc-status: 0');
    t.notMatch(stdout, 'COMPRESSION_ERROR');
  },
);
