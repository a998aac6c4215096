import { once } from 'node:events';
import { type ClientHttp2Session, connect as connectHttp2, constants } from 'node:http2';
import { connect as connectTcp, createServer, type Socket } from 'node:net';
import t, { type Test } from 'tap';
import type { Method } from '../../../../fabric/grpc/http2/call.ts';
import { CallLimit } from '../../../../fabric/grpc/http2/call-limit.ts';
import {
  Connection,
  type ConnectionDependencies,
} from '../../../../fabric/grpc/http2/connection.ts';
import {
  encodeFrameHeader,
  encodeNumber,
  frameTypes,
} from '../../../../fabric/grpc/http2/frames.ts';
import { encodeHeaders } from '../../../../fabric/grpc/http2/headers.ts';
import { encodeSettings, settingNumbers } from '../../../../fabric/grpc/http2/settings.ts';
import { defaultLimits } from '../../../../fabric/grpc/options.ts';
import { echo, method, preface } from '../../support/raw-http2.ts';

const limits = {
  receiveBytesMax: 20 << 20,
  sendBytesMax: 20 << 20,
  streamsPerConnectionMax: 100,
  connectionTimeoutMs: 5_000,
  keepalive: { clientIntervalMinMs: 60_000, intervalMs: 7_200_000, timeoutMs: 20_000 },
};

type Server = {
  readonly port: number;
  readonly connections: Connection[];
  readonly faults: string[];
};

async function serve(
  t: Test,
  methods: Readonly<Record<string, Method>> = { '/echo': echo },
  changes: Partial<typeof limits> = {},
): Promise<Server> {
  const [connections, faults]: [Connection[], string[]] = [[], []];
  const sockets = new Set<Socket>();
  const dependencies: ConnectionDependencies = {
    methods: new Map(Object.entries(methods)),
    callLimit: new CallLimit(defaultLimits),
    hold() {},
    onFault: (_socket, why) => faults.push(why),
    now: Date.now,
    limits: { ...limits, ...changes },
  };
  const server = createServer({ noDelay: true }, (socket) => {
    sockets.add(socket);
    socket.on('error', () => socket.destroy());
    connections.push(new Connection(socket, dependencies));
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.teardown(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  const { port } = server.address() as { port: number };
  return { port, connections, faults };
}

function connect(t: Test, { port }: Server): ClientHttp2Session {
  const session = connectHttp2(`http://127.0.0.1:${port}`);
  session.on('error', () => {});
  t.teardown(() => session.destroy());
  return session;
}

const headers = (path = '/echo') => ({
  ':method': 'POST',
  ':scheme': 'http',
  ':path': path,
  'content-type': 'application/grpc',
});

function frame(message: Uint8Array): Buffer {
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}

t.test('connection: survives thousands of cancelled calls', async (t) => {
  const server = await serve(t);
  const session = connect(t, server);
  const cancelCall = async (): Promise<void> => {
    const stream = session.request(headers());
    stream.write(frame(Buffer.from('x')));
    await once(stream, 'data');
    stream.close(constants.NGHTTP2_CANCEL);
  };
  for (let count = 0; count < 3_000; count += 50)
    await Promise.all(Array.from({ length: 50 }, cancelCall));
  t.equal(server.connections.length, 1);
  t.notOk(session.closed);
});

t.test('connection: sends and receives messages that are larger than all windows', async (t) => {
  const session = connect(t, await serve(t));
  const message = Buffer.alloc(18 << 20, 'abcdefg');
  const stream = session.request(headers());
  stream.end(frame(message));
  const parts: Buffer[] = [];
  stream.on('data', (part: Buffer) => parts.push(part));
  const [trailers] = await once(stream, 'trailers');
  t.equal(trailers['grpc-status'], '0');
  t.ok(Buffer.concat(parts).equals(frame(message)));
});

t.test('connection: a client that does not read holds up no other call', async (t) => {
  let sent = 0;
  const source = method((call) => ({
    onMessage() {
      for (let count = 0; count < 20; count++) call.write(Buffer.alloc(100_000), () => sent++);
    },
  }));
  const session = connect(t, await serve(t, { '/echo': echo, '/source': source }));
  await once(session, 'connect');
  session.setLocalWindowSize(10 << 20);
  const slow = session.request(headers('/source'));
  slow.pause();
  slow.write(frame(Buffer.from('x')));
  const quick = session.request(headers());
  quick.end(frame(Buffer.from('quick')));
  t.same(await once(quick, 'data'), [frame(Buffer.from('quick'))]);
  t.ok(sent < 5, `${sent} messages are sent`);
  slow.resume();
  while (sent < 20) await once(slow, 'data');
  slow.close();
});

t.test('connection: shares what the client accepts among all calls', async (t) => {
  const source = method((call) => ({
    onMessage() {
      call.write(Buffer.alloc(200_000));
      call.end();
    },
  }));
  const session = connect(t, await serve(t, { '/source': source }));
  const ends = Array.from({ length: 40 }, async () => {
    const stream = session.request(headers('/source'));
    stream.write(frame(Buffer.from('x')));
    let bytes = 0;
    stream.on('data', (part: Buffer) => {
      bytes += part.length;
    });
    await once(stream, 'trailers');
    return bytes;
  });
  t.same(new Set(await Promise.all(ends)), new Set([200_005]));
});

t.test('connection: a waiting message keeps no memory of those that came with it', async (t) => {
  const memory: number[] = [];
  const pausing = method((call) => ({
    onMessage({ buffer }) {
      memory.push(buffer.byteLength);
      call.pause();
      setImmediate(() => call.resume());
    },
    onHalfClose: () => call.end(),
  }));
  const stream = connect(t, await serve(t, { '/pausing': pausing })).request(headers('/pausing'));
  const messages = [Buffer.from('a'), Buffer.from('b'), Buffer.alloc(15_000)];
  stream.end(Buffer.concat(messages.map(frame)));
  stream.resume();
  await once(stream, 'response');
  t.equal(memory.length, 3);
  t.ok(memory[1]! < 15_000, `${memory[1]} bytes`);
});

t.test('connection: writes a large message in parts, whatever the client accepts', async (t) => {
  const source = method((call) => ({
    onMessage() {
      call.port.onAuthenticated();
      call.write(Buffer.alloc(2_000_000));
      call.end();
    },
  }));
  const { port } = await serve(t, { '/source': source });
  const socket = connectTcp(port, '127.0.0.1');
  const block = encodeHeaders(headers('/source'));
  const request = frame(Buffer.from('x'));
  socket.write(
    Buffer.concat([
      preface,
      encodeSettings([
        [settingNumbers.initialWindow, 2 ** 30],
        [settingNumbers.frameBytesMax, 16_777_215],
      ]),
      encodeNumber(frameTypes.windowUpdate, 0, 2 ** 30),
      encodeFrameHeader(frameTypes.headers, 4, 1, block.length),
      block,
      encodeFrameHeader(frameTypes.data, 1, 1, request.length),
      request,
    ]),
  );
  let received = Buffer.alloc(0);
  while (received.length < 2_000_005) {
    const [bytes] = (await once(socket, 'data')) as [Buffer];
    received = Buffer.concat([received, bytes]);
  }
  socket.destroy();
  const lengths: number[] = [];
  for (let at = 0; at + 9 <= received.length; at += 9 + received.readUIntBE(at, 3))
    if (received[at + 3] === frameTypes.data) lengths.push(received.readUIntBE(at, 3));
  t.equal(Math.max(...lengths), 262_144);
});

t.test('connection: repeats only the beginning of an unknown path', async (t) => {
  const stream = connect(t, await serve(t)).request(headers(`/x/${'y'.repeat(10_000)}`));
  stream.resume();
  const [response] = await once(stream, 'response');
  t.equal(response['grpc-status'], '12');
  t.equal(response['grpc-message'], 'unknown%20service%20x');
});

t.test('connection: limits the number of calls, and refuses what is no gRPC', async (t) => {
  const server = await serve(t, { '/echo': echo }, { streamsPerConnectionMax: 2 });
  const session = connect(t, server);
  // The client has not seen the limit yet.
  const streams = [0, 1, 2].map(() => session.request(headers()));
  for (const stream of streams) stream.on('error', () => {});
  const [open, , refused] = streams;
  await new Promise((resolve) => refused?.on('close', resolve));
  t.equal(refused?.rstCode, constants.NGHTTP2_REFUSED_STREAM);
  // Node's client hangs if it goes on in the same turn.
  await new Promise(setImmediate);
  open?.close();
  const page = session.request({ ':path': '/' });
  t.match(await once(page, 'response'), [{ ':status': 415 }]);
});

t.test('connection: ends after the calls under way when it is closed', async (t) => {
  const server = await serve(t);
  const session = connect(t, server);
  const stream = session.request(headers());
  stream.write(frame(Buffer.from('a')));
  await once(stream, 'data');
  server.connections[0]?.close();
  await once(session, 'goaway');
  stream.end(frame(Buffer.from('b')));
  t.same(await once(stream, 'data'), [frame(Buffer.from('b'))]);
  await once(session, 'close');
});

t.test('connection: closes the connection of a client that breaks the protocol', async (t) => {
  const stalled = method((call) => {
    call.pause();
    return {};
  });
  const server = await serve(t, { '/stalled': stalled }, { connectionTimeoutMs: 100 });
  const send = async (...parts: readonly Buffer[]): Promise<number | undefined> => {
    const socket = connectTcp(server.port, '127.0.0.1');
    socket.write(Buffer.concat(parts));
    const received: Buffer[] = [];
    socket.on('data', (bytes: Buffer) => received.push(bytes));
    await once(socket, 'close');
    const bytes = Buffer.concat(received);
    for (let at = 0; at < bytes.length; at += 9 + bytes.readUIntBE(at, 3))
      if (bytes[at + 3] === frameTypes.goAway) return bytes.readUInt32BE(at + 13);
    return undefined;
  };
  const greeting = Buffer.concat([preface, encodeSettings([])]);
  const ping = [encodeFrameHeader(frameTypes.ping, 0, 0, 8), Buffer.alloc(8)];
  const block = encodeHeaders(headers('/stalled'));
  const open = (stream: number, flags = 4): Buffer[] => [
    encodeFrameHeader(frameTypes.headers, flags, stream, block.length),
    block,
  ];
  t.equal(await send(Buffer.from('GET / HTTP/1.1\r\n\r\n')), 1);
  t.equal(await send(preface.subarray(0, 10)), undefined, 'no preface in time');
  t.equal(await send(greeting, encodeFrameHeader(frameTypes.data, 0, 1, 20_000)), 6);
  t.equal(await send(greeting, ...open(2)), 1);
  t.equal(await send(greeting, encodeFrameHeader(frameTypes.data, 0, 1, 0)), 1);
  t.equal(await send(greeting, ...open(1, 0), ...ping), 1, 'headers without their end');
  t.equal(await send(greeting, ...ping, ...ping, ...ping, ...ping), 11);
  const junk = Buffer.from([0xff, 0xff, 0xff, 0xff, 0xff, 0xff]);
  t.equal(await send(greeting, encodeFrameHeader(frameTypes.headers, 4, 1, 6), junk), 9);
  const continued = Array.from({ length: 5 }, () => [
    encodeFrameHeader(frameTypes.continuation, 0, 1, 16_000),
    Buffer.alloc(16_000),
  ]).flat();
  t.equal(await send(greeting, ...open(1, 0), ...continued), 11);
  const data = [encodeFrameHeader(frameTypes.data, 0, 1, 16_384), Buffer.alloc(16_384)];
  t.equal(await send(greeting, ...open(1), ...Array(17).fill(data).flat()), 3);
  t.match(server.faults, ['not speak HTTP/2', /20000/]);
  t.ok(server.faults.includes('too_many_pings'));
});
