/** What the commands with `--ssh` accept from the user and from a machine. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { succeeds } from '../../base/attempt.ts';
import { requireDestination } from '../../cli/ssh/connection.ts';
import { type Answer, formatAnswer, parseAnswer } from '../../cli/ssh/requests.ts';
import { signCard } from '../../ledger/consortium/card.ts';
import { generateSigner, nodeCrypto } from '../../ledger/crypto/node.ts';
import { Random } from '../consensus/core-simulation/random.ts';
import { bootMachine, serveSsh, sshSkipReason } from '../networks/machines.ts';
import { makeHosts } from '../support/network-namespaces.ts';
import { root } from '../support/sources.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

const addresses = { api: 'https://h1:8001', transport: 'h1:7001' };
const cardAt = (at = addresses): string =>
  Buffer.from(
    signCard({ name: 'orderer1', addresses: at }, generateSigner('ed25519').signer, nodeCrypto)
      .bytes,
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

t.test(
  'ssh: each wrong answer gets an error with the machine and the cause',
  { skip: sshSkipReason() },
  async (t) => {
    const [host] = await makeHosts(t, 1);
    const machine = await bootMachine(t, host!, await makeTempFolder(t), { verbatim: root });
    await serveSsh(machine, machine);
    // The machine logs in at itself, where `verbatim` is the script that gives the wrong answer.
    const init = (variables = '') =>
      machine.run(
        `VERBATIM_HOME=$(mktemp -d)/network ${variables} /usr/local/bin/node /opt/verbatim/deploy/verbatim.mjs network init --ssh root@h1`,
      );
    t.match(await init('PATH=/none'), { code: 3, stderr: /has no ssh/ });
    const valid = { card: cardAt(), publicKey: generateSigner('p256').signer.publicKeyPem };
    const answering = (answer: Answer) => `printf %s '${formatAnswer({ ...valid, ...answer })}'`;
    const cases: [script: string, error: RegExp][] = [
      [answering({ card: valid.card.slice(8) }), /root@h1 sent an invalid card/],
      [answering({ card: cardAt({ ...addresses, api: 'https://h2:8001' }) }), /another card/],
      [answering({ publicKey: 'key' }), /invalid public key/],
      [answering({ time: '2001-01-01' }), /clock of root@h1 differs/],
      [answering({ error: '\x1b[2J\nDone' }), /^root@h1: [ -~]+\[2J Done$/m],
      ['while printf %9999s; do :; done', /sent more than 65536 bytes/],
      ['echo Welcome', /gave no valid answer/],
      ['echo unknown command >&2; exit 2', /has an earlier verbatim/],
    ];
    for (const [script, error] of cases) {
      const file = join(machine.disk, 'usr/local/bin/verbatim');
      writeFileSync(file, `#!/bin/sh\n${script}`, { mode: 0o755 });
      const { code, stderr } = await init();
      t.not(code, 0);
      t.match(stderr, error);
    }
  },
);
