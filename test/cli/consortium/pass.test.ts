/** The file of `verbatim get pass`. `cluster/passes` uses it with real orderers. */
import { X509Certificate } from 'node:crypto';
import t from 'tap';
import { readAttachment } from '../../../api/formats/key-certificate.ts';
import { armor, unarmor } from '../../../base/armor.ts';
import { parsePass } from '../../../client/pass.ts';
import { admitsOrderer } from '../../../ledger/consortium/member-update.ts';
import { nodeCrypto, signerFromPem } from '../../../ledger/crypto/node.ts';
import { unpackProposal } from '../../../orderer/files/introduction.ts';
import { readProjectFile } from '../../support/programs.ts';
import { SeededRandom } from '../../support/seeded-random.ts';

const file = readProjectFile('test/vectors/released/shop-21.pass');
const [validMs, expiredMs] = [Date.parse('2027-02-01'), Date.parse('2027-06-01')];

t.test('format 21 (first commit 0f5f6fba): a pass admits its key until it expires', async (t) => {
  const { config, credentials, orderers } = parsePass(file, validMs);
  t.equal(orderers.size, 4);
  const { key, certificate } = credentials.identity;
  const { terms, approvals } = unpackProposal(
    readAttachment(new X509Certificate(certificate).raw)!,
  )!;
  const isAdmittedAt = (nowMs: number) =>
    admitsOrderer(nodeCrypto, config, terms, approvals, signerFromPem(key).publicKeyPem, nowMs);
  t.same([validMs, expiredMs].map(isAdmittedAt), [true, false]);
  t.throws(() => parsePass(file, expiredMs), /has expired at 2027-.*ask beta/);
});

t.test(
  'pass: a file that is cut off, doubled or of another kind is refused with the cause',
  async (t) => {
    t.throws(() => parsePass(file.slice(0, 500), validMs), /cut off/);
    t.throws(() => parsePass(file + file, validMs), /one pass/);
    t.throws(
      () => parsePass(file.replaceAll('VERBATIM PASS', 'VERBATIM ANCHOR'), validMs),
      /an anchor/,
    );
    const [content] = unarmor(file, 'PASS', file.length) as [Uint8Array];
    const random = new SeededRandom(1n, 'pass');
    for (let count = 0; count < 50; count++)
      t.throws(
        () => parsePass(armor('PASS', content.subarray(0, random.below(content.length))), validMs),
        /one pass/,
      );
  },
);
