import { once } from 'node:events';
import { connect } from 'node:http2';
import { createServer } from 'node:net';
import t from 'tap';
import { FrameReader, frameTypes } from '../../../../fabric/grpc/http2/frames.ts';
import { HeaderReader } from '../../../../fabric/grpc/http2/header-reader.ts';
import { encodeHeaders, HeaderDecoder } from '../../../../fabric/grpc/http2/headers.ts';

const decode = (decoder: HeaderDecoder, hex: string): unknown => {
  const headers = decoder.decode(Buffer.from(hex.replaceAll(' ', ''), 'hex'));
  return headers instanceof Map ? Object.fromEntries(headers) : headers;
};

t.test('headers: decodes the examples of RFC 7541, appendix C.4', async (t) => {
  const decoder = new HeaderDecoder();
  const first = {
    ':method': 'GET',
    ':scheme': 'http',
    ':path': '/',
    ':authority': 'www.example.com',
  };
  t.same(decode(decoder, '8286 8441 8cf1 e3c2 e5f2 3a6b a0ab 90f4 ff'), first);
  t.same(decode(decoder, '8286 84be 5886 a8eb 1064 9cbf'), {
    ...first,
    'cache-control': 'no-cache',
  });
  t.same(decode(decoder, '8287 85bf 4088 25a8 49e9 5ba9 7d7f 8925 a849 e95b b8e8 b4bf'), {
    ':method': 'GET',
    ':scheme': 'https',
    ':path': '/index.html',
    ':authority': 'www.example.com',
    'custom-key': 'custom-value',
  });
});

t.test('headers: evicts the oldest headers, as in RFC 7541, appendix C.6', async (t) => {
  const decoder = new HeaderDecoder();
  // A table of 256 bytes.
  t.same(
    decode(
      decoder,
      '3fe101 4882 6402 5885 aec3 771a 4b61 96d0 7abe 9410 54d4 44a8 2005 9504 0b81 66e0 82a6 2d1b ff6e 919d 29ad 1718 63c7 8f0b 97c8 e9ae 82ae 43d3',
    ),
    {
      ':status': '302',
      'cache-control': 'private',
      date: 'Mon, 21 Oct 2013 20:13:21 GMT',
      location: 'https://www.example.com',
    },
  );
  t.match(decode(decoder, '4883 640e ffc1 c0bf'), { ':status': '307', location: /example/ });
  t.equal(decode(decoder, 'c1 c2'), undefined, 'the first status is no longer in the table');
});

t.test('headers: reads what it encodes, and refuses malformed and large blocks', async (t) => {
  const headers = { 'grpc-status': '8', 'grpc-message': 'x'.repeat(1000) };
  t.same(decode(new HeaderDecoder(), encodeHeaders(headers).toString('hex')), headers);
  for (const malformed of ['80', 'ff', 'be', '00', '0085', '3fffffffffff', '0081ff8100', '823f00'])
    t.equal(decode(new HeaderDecoder(), malformed), undefined, malformed);
  const large = encodeHeaders({ a: 'x'.repeat(10_000), b: 'x'.repeat(10_000) });
  t.equal(decode(new HeaderDecoder(), large.toString('hex')), 'tooLarge');
});

t.test('headers: reads what another implementation encodes', async (t) => {
  const frames = new FrameReader();
  const reader = new HeaderReader();
  const received: unknown[] = [];
  const server = createServer((socket) => {
    socket.on('error', () => {});
    socket.on('data', (bytes: Buffer) => {
      frames.read(bytes, (frame) => {
        if (frame.type !== frameTypes.headers && frame.type !== frameTypes.continuation)
          return undefined;
        const request = reader.read(frame);
        if (request === undefined || 'why' in request) return request;
        received.push(request.headers instanceof Map && request.headers.get('random'));
        return undefined;
      });
    });
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const session = connect(`http://127.0.0.1:${(server.address() as { port: number }).port}`);
  session.on('error', () => {});
  let seed = 11;
  const random = (below: number): number => {
    seed = (seed * 48_271) % 2_147_483_647;
    return seed % below;
  };
  const values = Array.from({ length: 90 }, () => {
    const codes = Array.from({ length: 1 + random(300) }, () => 33 + random(94));
    return String.fromCharCode(...codes);
  });
  for (const value of values)
    session.request({ ':path': '/', random: value }).on('error', () => {});
  while (received.length < values.length) await new Promise(setImmediate);
  t.same(received, values);
  session.destroy();
  server.close();
});
