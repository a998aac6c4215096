/** SASL with DIGEST-MD5, frame by frame. `cluster/coordination-gateway.test.ts` has real clients. */
import { createHash } from 'node:crypto';
import t from 'tap';
import { parseJaasUsers } from '../../cli/coordination/jaas.ts';
import {
  parseDirectives,
  verifyResponse,
  zookeeperService,
} from '../../coordination/sasl/digest-md5.ts';
import {
  codes,
  opcodes,
  readAcl,
  readIdentity,
  writeAcl,
} from '../../coordination/wire/protocol.ts';
import { JuteReader } from '../../ledger/coordination/jute.ts';
import { verbatim } from '../networks/command-line.ts';
import { createBody, jute, RawClient, type RawReply } from './raw-client.ts';
import { connectClient, startGateway } from './service.ts';

const passwords = new Map(Object.entries({ ann: 'one', bob: 'two', root: 'three' }));
const sasl = { passwordOf: (user: string) => passwords.get(user), superUsers: ['root'] };
const md5 = (text: string, encoding: 'hex' | 'binary' = 'hex') =>
  createHash('md5').update(text, 'latin1').digest(encoding);

async function logIn(
  client: RawClient,
  user: string,
  password: string,
  { realm, uri } = zookeeperService,
): Promise<RawReply> {
  const challenge = await client.request(opcodes.sasl, jute().text(''));
  const nonce = parseDirectives(new JuteReader(challenge.body).buffer())!.get('nonce');
  const key = md5(`${md5(`${user}:${realm}:${password}`, 'binary')}:${nonce}:c`);
  const response = md5(`${key}:${nonce}:00000001:c:auth:${md5(`AUTHENTICATE:${uri}`)}`);
  const token = `username="${user}",realm="${realm}",nonce="${nonce}",cnonce="c",nc=00000001,digest-uri="${uri}",response=${response}`;
  return client.request(opcodes.sasl, jute().text(token));
}

const getData = async (client: RawClient, path: string): Promise<number> =>
  (await client.request(opcodes.getData, jute().text(path).bool(false))).code;

t.test('sasl: the example of RFC 2831 is accepted, and no variation of it', (t) => {
  const nonce = 'OA6MG9tEQGm2hh';
  const token = `charset=utf-8,username="chris",realm="elwood.innosoft.com",nonce="${nonce}",nc=00000001,cnonce="OA6MHXh6VqTrRk",digest-uri="imap/elwood.innosoft.com",response=d388dad90d4bbd760a152321f2143af7,qop=auth`;
  const service = { realm: 'elwood.innosoft.com', uri: 'imap/elwood.innosoft.com' };
  const verify = (text: string, challenge = nonce) =>
    verifyResponse(Buffer.from(text), challenge, () => 'secret', service);
  const rspauth = Buffer.from('rspauth=ea40f60335c427b5527b84dbabcdfffd');
  t.strictSame(verify(token), { kind: 'proven', user: 'chris', token: rspauth });
  t.match(verify(token, 'later'), { reason: 'another challenge' });
  t.match(verify(`${token},authzid="root"`), { reason: 'another user' });
  t.match(verify(`${token}-conf`), { reason: 'security layer' });
  t.match(verify(`${token},username="root"`), { reason: 'not one of DIGEST-MD5' });
  t.end();
});

t.test(
  'sasl: ACLs name the user, and a client authenticates again at another gateway',
  async (t) => {
    const first = await startGateway(t, undefined, { sasl });
    const second = await startGateway(t, first.chain, { sasl });
    const ann = await RawClient.connect(first.port);
    t.equal((await logIn(ann, 'ann', 'one')).code, codes.ok);
    const acl = [{ permissions: 31, scheme: 'sasl', id: 'ann' }];
    await ann.request(opcodes.create, writeAcl(jute().text('/a').text(''), acl).int(0));
    t.strictSame(
      readAcl(new JuteReader((await ann.request(opcodes.getAcl, jute().text('/a'))).body)),
      acl,
    );
    t.strictSame(new JuteReader((await ann.request(opcodes.whoAmI)).body).list(readIdentity), [
      { scheme: 'ip', id: '127.0.0.1' },
      { scheme: 'sasl', id: 'ann' },
    ]);
    const moved = await RawClient.connect(second.port, ann.response);
    t.equal(await getData(moved, '/a'), codes.noAuth);
    for (const [user, code] of [
      ['bob', codes.noAuth],
      ['root', codes.ok],
    ] as const) {
      const other = await RawClient.connect(second.port);
      await logIn(other, user, passwords.get(user)!);
      t.equal(await getData(other, '/a'), code, user);
    }
    await logIn(moved, 'ann', 'one');
    t.equal(await getData(moved, '/a'), codes.ok);
  },
);

t.test('sasl: each failure gets AuthFailed with a null token, and a log line', async (t) => {
  const gateway = await startGateway(t, undefined, { sasl });
  const withoutUsers = await startGateway(t, gateway.chain);
  const send = (token: string) => (client: RawClient) =>
    client.request(opcodes.sasl, jute().blob(token));
  const logInFor = (other: object) => (client: RawClient) =>
    logIn(client, 'ann', 'one', { ...zookeeperService, ...other });
  const cases = [
    [gateway, logInFor({ uri: 'imap/zk-sasl-md5' }), 'not for zookeeper/zk-sasl-md5'],
    [gateway, logInFor({ uri: 'zookeeper/other' }), 'not for zookeeper/zk-sasl-md5'],
    [gateway, logInFor({ realm: 'other' }), 'in the realm zk-sasl-md5'],
    [gateway, (client: RawClient) => logIn(client, 'ann', 'two'), 'password is wrong'],
    [gateway, (client: RawClient) => logIn(client, 'eve', ''), 'user is unknown'],
    [gateway, send('\x60\x82\x02\x4d\x06\x09\x2a\x86\x48'), 'Kerberos is not supported'],
    [gateway, send('\0ann\0one'), 'not DIGEST-MD5'],
    [withoutUsers, send(''), '--sasl-users'],
  ] as const;
  for (const [{ port, logged }, attempt, reason] of cases) {
    const client = await RawClient.connect(port);
    const { code, body } = await attempt(client);
    t.strictSame([code, body.readInt32BE()], [codes.authFailed, -1]);
    await client.closed;
    t.match(logged.at(-1), { message: 'authentication failed', reason, client: '127.0.0.1' });
  }
  t.equal(gateway.gateway.view.totals.authenticationFailures, 7);
});

t.test('sasl: where it is required, no request is served before it', async (t) => {
  const { port } = await startGateway(t, undefined, { sasl: { ...sasl, isRequired: true } });
  const stranger = await RawClient.connect(port);
  stranger.socket.cork();
  stranger.send(opcodes.auth, jute().int(0).text('digest').text('ann:one'));
  stranger.send(opcodes.create, createBody('/early'));
  stranger.socket.uncork();
  await stranger.reply();
  t.equal((await stranger.reply()).code, codes.saslRequired);
  await stranger.closed;
  const ann = await RawClient.connect(port);
  await logIn(ann, 'ann', 'one');
  t.equal(await getData(ann, '/early'), codes.noNode);
});

t.test('sasl: the client library authenticates on each connection', async (t) => {
  const user = { user: 'Zoë "\\', password: 'grün: 日本' };
  const passwordOf = (name: string) => (name === user.user ? user.password : undefined);
  const options = { sasl: { passwordOf, isRequired: true } };
  const first = await startGateway(t, undefined, options);
  const second = await startGateway(t, first.chain, options);
  const client = await connectClient(t, [first, second], { sasl: user });
  await client.create('/own', '', { acl: [{ permissions: 31, scheme: 'auth', id: '' }] });
  await first.gateway.close();
  t.match(await client.getAcl('/own'), [{ scheme: 'sasl', id: user.user }]);
  await t.rejects(connectClient(t, [second], { sasl: { ...user, password: 'guess' } }), {
    code: 'auth-failed',
  });
});

t.test('sasl: commands work at a gateway that requires it', async (t) => {
  const { address } = await startGateway(t, undefined, { sasl: { ...sasl, isRequired: true } });
  const list = (environment: Record<string, string>, ...flags: readonly string[]) =>
    verbatim(['coordination', 'ls', '/', '--server', address, ...flags], environment);
  t.match(await list({}, '--sasl', 'ann:one'), { code: 0, stdout: /zookeeper/ });
  t.match(await list({ VERBATIM_GATEWAY_SASL: 'ann:two' }), {
    code: 7,
    stderr: /password of SASL/,
  });
  t.match(await list({}), { code: 7, stderr: /requires SASL.* --sasl/ });
});

t.test("jaas: the users are those of the section Server in ZooKeeper's file", (t) => {
  const file = `// A comment
    QuorumServer { x.DigestLoginModule required user_peer="no"; };
    Server {
      org.apache.zookeeper.server.auth.DigestLoginModule required /* two
      lines */ username="admin" password="no"
      user_kafka="a;b//c \\"d\\\\" user_solr-1.x = plain
      "user_a@b"='\\101';
    };`;
  t.strictSame(Object.fromEntries(parseJaasUsers(file)), {
    kafka: 'a;b//c "d\\',
    'solr-1.x': 'plain',
    'a@b': 'A',
  });
  const faults = {
    'Server {\nM required\nuser_a="secret\n;};': /^line 3: a string/,
    'Server {\nM required user_a "secret";};': /^line 2: = is expected$/,
    'Server { M required user_a="secret"; }': /^at its end: ; after }/,
    'Server { M required user_a="$\x7bproperty}"; };': /no properties of Java/,
    'Server { Krb5LoginModule required useKeyTab=true; };': /Kerberos is not supported/,
  };
  for (const [text, message] of Object.entries(faults))
    t.throws(() => parseJaasUsers(text), message);
  t.end();
});
