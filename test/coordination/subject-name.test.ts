/** The identity of a client certificate is the one that ZooKeeper gives it. */
import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import t from 'tap';
import { misreadSubject, subjectSpellings } from '../../coordination/gateway/subject-name.ts';
import { encodeElement, tags } from '../../ledger/der.ts';
import { pemOf, root, server, serverKey } from '../runtime/certificate-chains.ts';
import { issue, objectIdentifier } from '../support/fabric/certificate-writer.ts';
import { driverFile } from './clients/program.ts';
import { skipReason } from './installed-zookeeper.ts';
import { connectClient, startGateway } from './service.ts';

function attribute(id: string, value: string | Uint8Array, tag: number = tags.utf8String) {
  const bytes = typeof value === 'string' ? Buffer.from(value) : value;
  return encodeElement(tags.sequence, objectIdentifier(id), encodeElement(tag, bytes));
}

const commonName = (value: string | Uint8Array, tag?: number) => attribute('2.5.4.3', value, tag);
const email = (value: string) => attribute('1.2.840.113549.1.9.1', value, tags.ia5String);

/** Each part has one attribute, or several. */
function certificateOf(...parts: readonly (Uint8Array | Uint8Array[])[]): string {
  const sets = parts.map((part) => encodeElement(tags.set, ...[part].flat()));
  return issue({ issuer: root, subject: encodeElement(tags.sequence, ...sets) }).pem;
}

const withEmail = certificateOf(commonName('ann'), email('a@b'));
const [javaSpelling, earlierSpelling] = [
  '1.2.840.113549.1.9.1=#1603614062,CN=ann',
  'emailAddress=a@b,CN=ann',
];

const subjects = [
  [withEmail, javaSpelling],
  [
    certificateOf(attribute('2.5.4.5', '42', tags.printableString), attribute('2.5.4.9', 'Main')),
    'STREET=Main,2.5.4.5=#13023432',
  ],
  [
    certificateOf(
      attribute('0.9.2342.19200300.100.1.25', 'org', tags.ia5String),
      attribute('2.5.4.6', 'DE', tags.printableString),
      ...['7', '8', '10', '11'].map((id) => attribute(`2.5.4.${id}`, id)),
      attribute('0.9.2342.19200300.100.1.1', 'ann'),
    ),
    'UID=ann,OU=11,O=10,ST=8,L=7,C=DE,DC=org',
  ],
  [
    certificateOf(attribute('2.5.4.12', 'Dr'), attribute('1.2.3.4', 'é')),
    '1.2.3.4=#0c02c3a9,2.5.4.12=#0c024472',
  ],
  [certificateOf([commonName('a'), attribute('2.5.4.11', 'b')], commonName('c')), 'CN=c,CN=a+OU=b'],
  [certificateOf([attribute('2.5.4.11', 'b'), commonName('longer')]), 'OU=b+CN=longer'],
  [certificateOf(commonName('a,b=c+d<e>f#g;h"i\\j')), String.raw`CN=a\,b\=c\+d\<e\>f\#g\;h\"i\\j`],
  [certificateOf(commonName('  a b\r ')), 'CN=\\ \\ a b\\\r\\ '],
  [certificateOf(commonName('  '), commonName('')), 'CN=,CN=\\ \\ '],
  [certificateOf(commonName('a\nb\tc\0d\x7f')), 'CN=a\nb\tc\\00d\x7f'],
  [certificateOf(commonName('Zoë 日本 😀')), 'CN=Zoë 日本 😀'],
  [certificateOf(commonName('a b', tags.t61String)), 'CN=a b'],
  [certificateOf(commonName('12', tags.numericString)), 'CN=#12023132'],
  [certificateOf(commonName(Uint8Array.of(0, 0, 0, 97), 0x1c)), 'CN=#1c0400000061'],
  [certificateOf(commonName(Uint8Array.of(90, 111, 0xeb), tags.t61String)), 'CN=Zoë'],
  [certificateOf(commonName(Uint8Array.of(0, 90, 0, 111), tags.bmpString)), 'CN=Zo'],
] as const;

const spellingsOf = (pem: string): string[] => subjectSpellings(new X509Certificate(pem));

t.test('subject: attributes, escapes and string types are written as by Java', async (t) => {
  for (const [pem, expected] of subjects) t.equal(spellingsOf(pem)[0], expected);
});

t.test('subject: the installed Java agrees', { skip: skipReason('/usr/bin/javac') }, async (t) => {
  const folder = t.testdir({ 'all.pem': subjects.map(([pem]) => pem).join('') });
  const options = ['-XX:TieredStopAtLevel=1', '-XX:+PerfDisableSharedMem'];
  const args = [...options, driverFile('Subjects.java'), join(folder, 'all.pem')];
  const lines = execFileSync('/usr/bin/java', args, { encoding: 'utf8' }).trimEnd().split('\n');
  const names = lines.map((hex) => Buffer.from(hex, 'hex').toString());
  const isMisreading = names.at(-1) !== subjects.at(-1)![1];
  t.strictSame(
    names,
    subjects.map(
      ([pem, name]) => (isMisreading && misreadSubject(new X509Certificate(pem))) || name,
    ),
  );
});

t.test('subject: a client reaches nodes of both spellings, and sees that of Java', async (t) => {
  const own = { ca: root.pem, key: serverKey };
  const tls = { ...own, cert: pemOf(server({ issuer: root })) };
  const gateway = await startGateway(t, undefined, { getTls: () => tls });
  const connectWith = (cert: string) =>
    connectClient(t, [{ address: `localhost:${gateway.port}` }], { tls: { ...own, cert } });
  const ann = await connectWith(withEmail);
  const bob = await connectWith(certificateOf(commonName('ann'), email('b@b')));
  const entry = (id: string, scheme = 'x509') => ({ permissions: 31, scheme, id });
  for (const [index, id] of [javaSpelling, earlierSpelling].entries()) {
    await bob.create(`/${index}`, '', { acl: [entry(id)] });
    await t.resolves(ann.set(`/${index}`, '1'));
    t.strictSame(await ann.getAcl(`/${index}`), [entry(id)]);
    await t.rejects(bob.set(`/${index}`, '1'), { code: 'no-auth' });
  }
  const readable = { ...entry('anyone', 'world'), permissions: 1 };
  await ann.create('/own', '', { acl: [entry('', 'auth'), readable] });
  t.strictSame(await ann.getAcl('/own'), [entry(javaSpelling), readable]);
  t.strictSame(
    await bob.getAcl('/own'),
    [entry(javaSpelling), entry(earlierSpelling), readable],
    'a gateway of version 0.3 gives the client the second one',
  );
  const inLatin1 = (last: number) => commonName(Uint8Array.of(90, 111, last), tags.t61String);
  const zoe = await connectWith(certificateOf(inLatin1(0xeb)));
  await bob.create('/misread', '', { acl: [entry('CN=Zo\ufffd')] });
  await t.resolves(zoe.get('/misread'), 'as a ZooKeeper on Java 17 has stored it');
  await zoe.create('/misread/own', '', { acl: [entry('', 'auth')] });
  const namesake = await connectWith(certificateOf(inLatin1(0xe9)));
  await t.rejects(namesake.get('/misread/own'), { code: 'no-auth' });
  const disguised = await connectWith(certificateOf(commonName('boss', tags.bmpString)));
  await bob.create('/boss', '', { acl: [entry('CN=boss')] });
  await t.rejects(disguised.get('/boss'), { code: 'no-auth' });
  const long = await connectWith(certificateOf(email('a'.repeat(300))));
  await long.create('/long', '', { acl: [entry('', 'auth')] });
  t.match(await long.getAcl('/long'), [{ id: /^emailAddress=a+$/ }], "Java's is too long");
});
