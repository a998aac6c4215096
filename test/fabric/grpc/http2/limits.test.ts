import { setImmediate as nextTurn } from 'node:timers/promises';
import t from 'tap';
import { CallLimit } from '../../../../fabric/grpc/http2/call-limit.ts';
import { encodeNumber, frameTypes } from '../../../../fabric/grpc/http2/frames.ts';
import { encodeSettings } from '../../../../fabric/grpc/http2/settings.ts';
import {
  dependencies,
  frame,
  greeting,
  message,
  method,
  RawHttp2Client,
  request,
  requestHeaders,
} from '../../support/raw-http2.ts';

/** The frames for each of `count` streams. */
const onStreams = (count: number, framesOf: (stream: number) => readonly Buffer[]): Buffer =>
  Buffer.concat(Array.from({ length: count }, (_, index) => framesOf(2 * index + 1)).flat());

const calls = (count: number): Buffer => onStreams(count, (stream) => [request(stream)]);
const resets = (count: number): Buffer =>
  onStreams(count, (stream) => [request(stream), encodeNumber(frameTypes.resetStream, stream, 8)]);

t.test('calls: a client without credentials that opens too many loses its own', async (t) => {
  const shared = dependencies({
    callLimit: new CallLimit({ callsMax: 20, anonymousCallsMax: 10 }),
  });
  const modest = await new RawHttp2Client(shared).send(greeting, calls(2));
  const known = await new RawHttp2Client(shared).send(greeting, calls(8));
  known.connection.onAuthenticated();
  const greedy = await new RawHttp2Client(shared).send(greeting, calls(100));
  t.strictSame([modest.errors, known.errors], [[], []]);
  t.strictSame(greedy.errors, Array(92).fill('RST_STREAM 11'));
  const late = await new RawHttp2Client(shared).send(greeting, request(1, requestHeaders(), 5));
  t.equal(late.headers['grpc-status'], '0');
});

t.test('calls: those of clients with credentials are refused above the limit', async (t) => {
  const shared = dependencies({
    callLimit: new CallLimit({ callsMax: 20, anonymousCallsMax: 10 }),
  });
  const open = (count: number) => {
    const client = new RawHttp2Client(shared);
    client.connection.onAuthenticated();
    return client.send(greeting, calls(count));
  };
  const first = await open(15);
  t.strictSame((await open(7)).errors, ['RST_STREAM 7', 'RST_STREAM 7']);
  first.socket.destroy();
  await nextTurn();
  t.strictSame((await open(15)).errors, [], 'a closed connection frees its calls');
});

t.test('overhead: settings are limited by their rate, not by their number', async (t) => {
  let nowMs = 0;
  const client = await new RawHttp2Client(dependencies({ now: () => nowMs })).send(greeting);
  const settings = (count: number) =>
    Buffer.concat(Array(count).fill(encodeSettings([[4, 70_000]])));
  for (; nowMs < 60_000; nowMs += 1_000) await client.send(settings(90));
  t.strictSame(client.errors, []);
  t.strictSame((await client.send(settings(1_001))).errors, ['GOAWAY 11']);
});

t.test('overhead: resets before a response end a connection without credentials', async (t) => {
  t.strictSame((await new RawHttp2Client().send(greeting, resets(1_001))).errors, ['GOAWAY 11']);
  const gateway = new RawHttp2Client();
  gateway.connection.onAuthenticated();
  t.strictSame((await gateway.send(greeting, resets(20_000))).errors, []);
});

t.test('input: clients without credentials take turns, and hold up no other', async (t) => {
  const counts = new Map<object, number>();
  const counting = method(({ port }) => ({
    onMessage: () => void counts.set(port, (counts.get(port) ?? 0) + 1),
  }));
  const shared = dependencies({ methods: new Map([['/echo', counting]]) });
  const [known, ...anonymous] = Array.from({ length: 5 }, () => new RawHttp2Client(shared)) as [
    RawHttp2Client,
  ];
  known.connection.onAuthenticated();
  const data = frame(frameTypes.data, 0, 1, message(Buffer.alloc(1_000)));
  const input = Buffer.concat([greeting, request(1), ...Array(200).fill(data)]);
  const sent = [known, ...anonymous].map((client) => client.send(input));
  await nextTurn();
  t.equal(counts.get(known.connection), 200);
  const total = (): number => [...counts.values()].reduce((sum, count) => sum + count, 0);
  let perTurnMax = 0;
  for (let before = total(); before < 1_000; before = total()) {
    await nextTurn();
    perTurnMax = Math.max(perTurnMax, total() - before);
  }
  t.equal(perTurnMax, 17, '16 KiB');
  await Promise.all(sent);
});

t.test('input: a client without credentials that reads nothing is not read', async (t) => {
  const client = new RawHttp2Client();
  client.isReading = false;
  const unknown = requestHeaders(`/${'x'.repeat(200)}`);
  await client.send(
    greeting,
    onStreams(5_000, (stream) => [request(stream, unknown, 5)]),
  );
  for (let turn = 0; turn < 100; turn++) await nextTurn();
  t.ok(client.socket.writableLength < 100_000, `${client.socket.writableLength} bytes unread`);
  t.ok(client.socket.readableLength > 1_000_000);
});
