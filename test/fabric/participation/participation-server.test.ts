import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { ParticipationError } from '../../../api/port.ts';
import { findBlock } from '../../../fabric/participation/block-lookup.ts';
import {
  createParticipationServer,
  type ParticipationOptions,
} from '../../../fabric/participation/participation-server.ts';
import { encodeBlock, hashData, parseBlock } from '../../../ledger/block.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { encodeEnvelope, encodePayload, headerTypes } from '../../../ledger/envelope.ts';
import { fabricConfigOfBlock } from '../../../ledger/fabric/config.ts';
import { toUtf8 } from '../../../ledger/protobuf.ts';
import { TestAuthority } from '../../support/fabric/certificates.ts';
import { startServer } from '../../support/http-client.ts';
import { root } from '../../support/sources.ts';
import { credentialsOf } from '../support/host.ts';
import { MemoryRegistrar } from '../support/memory-channels.ts';
import { serverTls } from '../support/server-tls.ts';
import { encodeForm } from './form.ts';

const channelsPath = '/participation/v1/channels';
const vectors = join(root, 'test/vectors/fabric');
const genesis = readFileSync(join(vectors, 'bft-nano/mychannel.block'));
const update = readFileSync(join(vectors, 'config-update/new_without_group_bump.envelope.pb'));

async function start(t: Test, changes: Partial<ParticipationOptions> = {}) {
  const registrar = new MemoryRegistrar([], (block) => fabricConfigOfBlock(nodeCrypto, block));
  const options: ParticipationOptions = {
    registrar,
    scrub: {
      port: { channel: () => undefined, channels: () => [] },
      checkOwnFiles: async () => ({ damage: [], repaired: [] }),
    },
    updateConfig: async () => undefined,
    readWarnings: () => [],
    bodyBytesMax: 1_048_576,
    enabled: true,
    names: ['orderer.example.com'],
    log: () => {},
    ...changes,
  };
  const send = await startServer(t, createParticipationServer(options));
  /** Status and JSON of the response. */
  const ask = async (method: string, path: string, request: Parameters<typeof send>[2] = {}) => {
    const { status, text } = await send(method, path, request);
    return [status, text === '' ? undefined : JSON.parse(text)];
  };
  const upload = (name: string, data: Uint8Array | string) =>
    encodeForm([{ name, data, fileName: 'config.block' }]);
  const join = (data: Uint8Array | string) =>
    ask('POST', channelsPath, upload('config-block', data));
  const putUpdate = (data: Uint8Array | string) =>
    ask('PUT', channelsPath, upload('config-update-envelope', data));
  return { registrar, send, ask, join, putUpdate, upload };
}

t.test('participation: channels are joined, listed and removed', async (t) => {
  const { send, ask, join, upload } = await start(t);
  t.strictSame(await ask('GET', channelsPath), [200, { systemChannel: null, channels: null }]);
  const url = `${channelsPath}/mychannel`;
  const info = {
    name: 'mychannel',
    url,
    consensusRelation: 'consenter',
    status: 'active',
    height: 1,
  };
  const joined = await send('POST', channelsPath, upload('config-block', genesis));
  t.equal(joined.status, 201);
  t.equal(joined.headers.location, url);
  t.equal(joined.text, `${JSON.stringify(info)}\n`);
  const again = await send('POST', channelsPath, upload('config-block', genesis));
  t.match(again, { status: 405, headers: { allow: 'GET, DELETE' } });
  t.equal(again.text, '{"error":"cannot join: channel already exists"}\n');
  const list = await send('GET', channelsPath);
  t.match(list.headers, { 'cache-control': 'no-store', 'content-type': 'application/json' });
  t.strictSame(JSON.parse(list.text), {
    systemChannel: null,
    channels: [{ name: 'mychannel', url }],
  });
  const one = await send('GET', url);
  t.strictSame([one.status, JSON.parse(one.text)], [200, info]);
  t.equal(one.headers['cache-control'], 'no-store');
  t.strictSame(await ask('DELETE', url), [204, undefined]);
  const missing = { error: 'channel does not exist' };
  t.strictSame(await ask('GET', url), [404, missing]);
  t.strictSame(await ask('DELETE', url), [404, { error: 'cannot remove: channel does not exist' }]);
  t.match(await join(genesis), [201, info]);
});

t.test('participation: paths, methods and accepted types', async (t) => {
  const { send, ask } = await start(t);
  for (const path of ['/participation/v1/', '/participation/v1'])
    t.match(await send('GET', path), { status: 302, headers: { location: channelsPath } });
  const allowed = {
    [channelsPath]: 'GET, POST, PUT',
    [`${channelsPath}/c`]: 'GET, DELETE',
    [`${channelsPath}/c/blocks/1`]: 'GET',
  };
  for (const [path, allow] of Object.entries(allowed)) {
    const { status, headers, text } = await send('PATCH', path);
    t.strictSame([status, headers.allow], [405, allow]);
    t.equal(text, '{"error":"invalid request method: PATCH"}\n');
  }
  for (const path of ['/', '/participation/v2/channels', `${channelsPath}/`, `${channelsPath}/a/b`])
    t.match(await send('GET', path), { status: 404, text: '404 page not found\n' }, path);
  for (const accept of ['text/html', 'application/xml'])
    t.strictSame(await ask('GET', channelsPath, { headers: { accept } }), [
      406,
      { error: 'response Content-Type is application/json only' },
    ]);
  for (const accept of ['*/*', 'text/html, application/*', 'application/json;q=0.9'])
    t.match(await ask('GET', channelsPath, { headers: { accept } }), [200]);
  const invalid = (text: string) => [400, { error: `invalid channel ID: ${text}` }];
  t.strictSame(
    await ask('GET', `${channelsPath}/My%20Channel`),
    invalid("'My Channel' contains illegal characters"),
  );
  t.strictSame(
    await ask('DELETE', `${channelsPath}/%zz`),
    invalid("'%zz' contains illegal characters"),
  );
  t.strictSame(
    await ask('GET', `${channelsPath}/${'a'.repeat(250)}`),
    invalid('channel ID illegal, cannot be longer than 249'),
  );
});

t.test('participation: web pages of other sites are refused', async (t) => {
  const { ask, upload, registrar } = await start(t);
  const form = upload('config-block', genesis);
  const refused = [403, { error: 'web pages of other sites may not use this API' }];
  const origin = 'https://attacker.example';
  const headers = { ...form.headers, origin };
  t.strictSame(await ask('POST', channelsPath, { ...form, headers }), refused);
  const rebound = { host: 'attacker.example', 'accept-language': 'en' };
  t.strictSame(await ask('GET', channelsPath, { headers: rebound }), refused);
  t.equal(registrar.channels.length, 0);
  const known = { host: 'orderer.example.com', 'accept-language': 'en' };
  t.match(await ask('GET', channelsPath, { headers: known }), [200]);
});

t.test('participation: a disabled API answers 503', async (t) => {
  const { ask } = await start(t, { enabled: false });
  const disabled = [503, { error: 'channel participation API is disabled' }];
  t.strictSame(await ask('GET', channelsPath), disabled);
  t.strictSame(await ask('POST', `${channelsPath}/x`), disabled);
});

t.test('participation: uploads that are no form with one file are refused', async (t) => {
  const { send, ask, upload, registrar } = await start(t, { bodyBytesMax: 100_000 });
  const file = { name: 'config-block', data: genesis, fileName: 'a' };
  const post = (request: Parameters<typeof ask>[2]) => ask('POST', channelsPath, request);
  const refused = (error: string) => [400, { error }];
  t.strictSame(
    await post({ headers: { 'Content-Type': 'text/plain' }, body: genesis }),
    refused('unsupported Content-Type: [text/plain]'),
  );
  t.strictSame(await post({}), refused('unsupported Content-Type: []'));
  const unreadable = 'cannot read form from request body: ';
  t.strictSame(
    await post({ headers: { 'Content-Type': 'multipart/form-data' }, body: 'x' }),
    refused(`${unreadable}multipart: boundary is empty`),
  );
  t.strictSame(
    await post({ ...upload('config-block', genesis), body: 'x' }),
    refused(`${unreadable}multipart: NextPart: EOF`),
  );
  t.strictSame(
    await post(upload('config-block', Buffer.alloc(5_000_000))),
    refused(`${unreadable}http: request body too large`),
  );
  // The client is still sending when it gets the response.
  const { headers, body } = upload('config-block', Buffer.alloc(50_000_000));
  const reused = { headers: { ...headers, Connection: 'keep-alive' }, body };
  t.match((await send('POST', channelsPath, reused)).headers, { connection: 'close' });
  const noFile = refused('form does not contains part key: config-block');
  t.strictSame(await post(upload('block', genesis)), noFile);
  t.strictSame(await post(encodeForm([{ name: 'config-block', data: genesis }])), noFile);
  const tooMany = refused('form contains too many parts');
  t.strictSame(await post(encodeForm([file, { ...file, name: 'another' }])), tooMany);
  t.strictSame(await post(encodeForm([file, { name: 'value', data: '1' }])), tooMany);
  t.equal(registrar.channels.length, 0);
});

t.test('participation: only a config block of a channel can be joined', async (t) => {
  const { join, registrar } = await start(t);
  const block = parseBlock(genesis)!;
  const withData = (data: readonly Uint8Array[]) =>
    encodeBlock({
      ...block,
      data,
      header: { ...block.header, dataHash: hashData(nodeCrypto.sha256, data) },
    });
  const refused = async (bytes: Uint8Array | string, error: string | RegExp) =>
    t.match(await join(bytes), [400, { error }], String(error));
  await refused(
    'junk',
    /^cannot unmarshal file part config-block into a block: proto: cannot parse/,
  );
  const notConfig = 'invalid join block: block is not a config block';
  await refused('', notConfig);
  await refused(withData([]), notConfig);
  await refused(withData([toUtf8('x')]), notConfig);
  await refused(withData([...block.data, ...block.data]), notConfig);
  const payload = encodePayload({
    type: headerTypes.endorserTransaction,
    channel: 'mychannel',
    timestampMs: 0,
    creator: toUtf8('a'),
    nonce: toUtf8('b'),
    data: toUtf8('c'),
  });
  await refused(withData([encodeEnvelope(payload, toUtf8('d'))]), notConfig);
  await refused(
    encodeBlock({ ...block, metadata: [] }),
    'invalid join block: invalid block: does not have metadata',
  );
  await refused(
    encodeBlock({ ...block, header: { ...block.header, dataHash: new Uint8Array(32) } }),
    'invalid join block: invalid block: Header.DataHash is different from Hash(block.Data)',
  );
  const envelope = Buffer.from(block.data[0]!);
  envelope.write('V9_0', envelope.indexOf('V3_0'));
  await refused(withData([envelope]), /^invalid join block: .*Must set some OrdererAddresses$/);
  t.equal(registrar.channels.length, 0);
});

t.test('participation: errors of the registrar have the statuses of Fabric', async (t) => {
  const { registrar, join, ask } = await start(t);
  const fail = (kind: ParticipationError['kind'], message: string) => async () => {
    throw new ParticipationError(kind, message);
  };
  const url = `${channelsPath}/mychannel`;
  registrar.join = fail('pending-removal', '');
  t.strictSame(await join(genesis), [409, { error: 'cannot join: channel pending removal' }]);
  registrar.join = fail('failed', 'channel removal failure');
  t.strictSame(await join(genesis), [500, { error: 'cannot join: channel removal failure' }]);
  registrar.join = fail('invalid', 'disk full');
  t.strictSame(await join(genesis), [400, { error: 'cannot join: disk full' }]);
  registrar.join = async () => {
    throw new TypeError('undefined is no function');
  };
  t.strictSame(await join(genesis), [500, { error: 'internal error' }]);
  registrar.remove = fail('pending-removal', '');
  t.strictSame(await ask('DELETE', url), [
    409,
    { error: 'cannot remove: channel pending removal' },
  ]);
  registrar.remove = fail('failed', 'disk full');
  t.strictSame(await ask('DELETE', url), [400, { error: 'cannot remove: disk full' }]);
});

t.test('participation: config updates are submitted to their channel', async (t) => {
  const submitted: [string, Uint8Array][] = [];
  let why: string | undefined;
  const { registrar, putUpdate, send, upload } = await start(t, {
    updateConfig: async ({ name }, envelope) => {
      submitted.push([name, envelope]);
      return why;
    },
  });
  t.strictSame(await putUpdate(update), [405, { error: 'cannot update: channel does not exist' }]);
  await registrar.join(genesis);
  const accepted = await send('PUT', channelsPath, upload('config-update-envelope', update));
  t.match(accepted, { status: 201, headers: { location: `${channelsPath}/mychannel` } });
  t.match(JSON.parse(accepted.text), { name: 'mychannel', height: 1 });
  t.strictSame(submitted, [['mychannel', Uint8Array.from(update)]]);
  why = 'policy not satisfied';
  t.strictSame(await putUpdate(update), [
    400,
    { error: 'cannot update: failed update config of channel mychannel: policy not satisfied' },
  ]);
  registrar.change('mychannel', { relation: 'follower' });
  t.strictSame(await putUpdate(update), [
    403,
    { error: 'cannot update: channel is not ready, he is a follower' },
  ]);
  t.equal(submitted.length, 2);
});

t.test('participation: invalid config updates are refused with the reason', async (t) => {
  const { putUpdate } = await start(t);
  const envelope = (type: number, channel: string, data = 'junk') => {
    const [creator, nonce] = [toUtf8('a'), toUtf8('b')];
    const payload = encodePayload({
      type,
      channel,
      timestampMs: 0,
      creator,
      nonce,
      data: toUtf8(data),
    });
    return encodeEnvelope(payload, toUtf8('c'));
  };
  const refused = async (bytes: Uint8Array | string, why: string | RegExp) =>
    t.match(await putUpdate(bytes), [400, { error: why }], String(why));
  await refused('junk', /^cannot unmarshal file part config-update-envelope into an envelope: /);
  const invalid = 'invalid config update envelope: ';
  await refused(encodeEnvelope(toUtf8('junk'), toUtf8('x')), `${invalid}bad payload`);
  await refused('', `${invalid}bad header`);
  await refused(envelope(headerTypes.config, 'mychannel'), `${invalid}bad type`);
  await refused(envelope(headerTypes.configUpdate, ''), `${invalid}empty channel id`);
  await refused(envelope(headerTypes.configUpdate, 'mychannel'), new RegExp(`^${invalid}error`));
});

t.test('participation: blocks are fetched by number and by name', async (t) => {
  const { registrar, send, ask } = await start(t);
  const chain = [1, 2].map((number) =>
    readFileSync(join(vectors, `bft-nano/o1_block${number}.pb`)),
  );
  const channel = await registrar.join(genesis);
  for (const block of chain) channel.append(...parseBlock(block)!.data);
  const blocks = `${channelsPath}/mychannel/blocks`;
  const fetched = async (id: string) => {
    const { status, headers, body } = await send('GET', `${blocks}/${id}`);
    t.strictSame([status, headers['cache-control']], [200, 'no-store']);
    t.equal(headers['content-type'], 'application/octet-stream');
    return parseBlock(body)?.header.number;
  };
  t.equal(await fetched('oldest'), 0);
  t.equal(await fetched('newest'), 2);
  t.equal(await fetched('1'), 1);
  t.equal(await fetched('config'), 0);
  const invalid = "invalid block ID: 'last' not equal <newest|oldest|config|(number)>";
  t.strictSame(await ask('GET', `${blocks}/last`), [400, { error: invalid }]);
  for (const number of [3, -1])
    t.strictSame(await ask('GET', `${blocks}/${number}`), [
      404,
      { error: `no such block number [${number}] in index` },
    ]);
  t.match(await ask('GET', `${channelsPath}/other/blocks/0`), [404]);
  registrar.change('mychannel', { relation: 'follower' });
  t.match(await ask('GET', `${blocks}/0`), [404, { error: /he is a follower$/ }]);
  const evicted = registrar.find('mychannel')!;
  evicted.consenters = { ...evicted.consenters, isEvicted: true };
  t.match(
    await ask('GET', `${blocks}/99`),
    [404, { error: /^no such block/ }],
    'a removed BFT consenter, as in Fabric',
  );
});

t.test('participation: the newest block names the last config', async (t) => {
  // Block 1 is a config; the orderers wrote its number into their metadata.
  const config = readFileSync(join(vectors, 'config-update/o1_block1.pb'));
  const blocks = async (from: number) => [[genesis, config][from]!];
  t.equal(await findBlock({ height: 2, blocks }, 'config'), config);
});

t.test('participation: with TLS, only administrators with a certificate are served', async (t) => {
  const authority = new TestAuthority('tls');
  const stranger = new TestAuthority('other').issue({ name: 'admin' });
  const intermediate = new TestAuthority('intermediate', authority);
  const clientRoots = [authority, intermediate].map(({ certificate }) => certificate);
  const { send } = await start(t, { getTls: credentialsOf(serverTls(authority, { clientRoots })) });
  const ca = authority.certificate;
  const get = (key: typeof stranger) =>
    send('GET', channelsPath, { tls: { ca, cert: key.certificate, key: key.privateKeyPem } });
  t.equal((await get(intermediate.issue({ name: 'admin' }))).status, 200);
  await t.rejects(get(stranger));
  await t.rejects(send('GET', channelsPath, { tls: { ca } }));
  t.match(await send('GET', channelsPath), { status: 400, text: /This port uses TLS/ });
});
