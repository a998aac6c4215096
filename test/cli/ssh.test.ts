/** What the commands with `--ssh` accept from the user and from a machine. A script stands in for `ssh`. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { succeeds } from '../../base/attempt.ts';
import { requireDestination } from '../../cli/ssh/connection.ts';
import { fetchCard } from '../../cli/ssh/new-orderer.ts';
import { type Answer, formatAnswer, parseAnswer } from '../../cli/ssh/requests.ts';
import { signCard } from '../../ledger/consortium/card.ts';
import { generateSigner } from '../../ledger/crypto/node.ts';
import { Random } from '../consensus/core-simulation/random.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

const addresses = { api: 'https://h1:8001', transport: 'h1:7001' };
const cardAt = (at = addresses): string =>
  Buffer.from(
    signCard({ name: 'orderer1', addresses: at }, generateSigner('ed25519').signer).bytes,
  ).toString('base64');

t.test('ssh: a destination is no option, and has nothing that a shell reads', async (t) => {
  const isValid = (text: string) => succeeds(() => requireDestination(text));
  const valid = ['h1', 'root@10.0.0.1', 'a.b@fd00::1', 'ssh://me@a.example:2222'];
  const invalid = ['', '-V', 'a@-V', 'a b', 'h1\n', '$(a)@h1', 'h1;a', 'h1:22', 'h'.repeat(999)];
  t.strictSame([...valid, ...invalid].filter(isValid), valid);
});

t.test('ssh: a damaged answer is refused, or has only text', async (t) => {
  const answer = { card: 'a', error: 'b\n' };
  const text = `Welcome${formatAnswer(answer)}\nBye`;
  t.strictSame(parseAnswer(text), answer);
  const random = new Random(1);
  const values = Array.from({ length: 5_000 }, () => {
    const at = random.below(text.length);
    const piece = random.pick(['', '"', '1', 'null', '{}', '[]', '\n']);
    return Object.values(
      parseAnswer(text.slice(0, at) + piece + text.slice(at + random.below(30))) ?? {},
    );
  });
  t.ok(values.flat().every((value) => typeof value === 'string'));
});

t.test('ssh: each wrong answer gets an error with the machine and the cause', async (t) => {
  const folder = await makeTempFolder(t);
  const path = process.env['PATH'];
  process.env['PATH'] = folder;
  t.teardown(() => void Object.assign(process.env, { PATH: path }));
  const request = () => fetchCard('root@h1', '', { id: 1, addresses, hasCounter: false });
  await t.rejects(request(), /has no ssh/);
  const after = (script: string) => {
    writeFileSync(join(folder, 'ssh'), `#!/bin/sh\n${script}`, { mode: 0o755 });
    return request();
  };
  const valid = { card: cardAt(), publicKey: generateSigner('p256').signer.publicKeyPem };
  const answering = (answer: Answer) =>
    after(`printf %s '${formatAnswer({ ...valid, ...answer })}'`);
  t.match(await answering({}), { tlsKey: valid.publicKey });
  await t.rejects(answering({ card: valid.card.slice(8) }), /root@h1 sent an invalid card/);
  await t.rejects(
    answering({ card: cardAt({ ...addresses, api: 'https://h2:8001' }) }),
    /another card/,
  );
  await t.rejects(answering({ publicKey: 'key' }), /invalid public key/);
  await t.rejects(answering({ time: '2001-01-01' }), /clock of root@h1 differs/);
  await t.rejects(answering({ error: '\x1b[2J\nDone' }), { message: 'root@h1: \x1b[2J Done' });
  await t.rejects(after('while printf %9999s; do :; done'), /sent more than 65536 bytes/);
  await t.rejects(after('echo Welcome'), /gave no valid answer/);
  await t.rejects(after('echo unknown command >&2; exit 2'), /has an earlier verbatim/);
});
