import { X509Certificate } from 'node:crypto';
import t from 'tap';
import { nodeCertificates } from '../../../../ledger/crypto/node.ts';
import { portableCrypto } from '../../../../ledger/crypto/portable.ts';
import type { CertificateCrypto } from '../../../../ledger/crypto-interface.ts';
import { parseCertificate } from '../../../../ledger/fabric/x509/certificate.ts';
import { formatName } from '../../../../ledger/fabric/x509/distinguished-name.ts';
import { readPem } from '../../../../ledger/fabric/x509/pem.ts';
import { formatTime } from '../../../../ledger/fabric/x509/time.ts';
import { toUtf8 } from '../../../../ledger/protobuf.ts';
import { damage } from '../../../support/damage.ts';
import {
  extension,
  extensions,
  issue,
  name,
  toPem,
} from '../../../support/fabric/certificate-writer.ts';
import { SeededRandom } from '../../../support/seeded-random.ts';
import { richCertificates } from './rich-certificates.ts';

const portable = portableCrypto.certificates as CertificateCrypto;

t.test('certificate: has the fields that OpenSSL finds', async (t) => {
  for (const der of richCertificates) {
    const expected = new X509Certificate(der);
    const parsed = parseCertificate(nodeCertificates, der);
    if (typeof parsed === 'string') {
      t.fail(parsed);
      continue;
    }
    t.equal(parsed.serial.replace(/^00/, '').toUpperCase(), expected.serialNumber);
    t.equal(parsed.notBeforeMs, Date.parse(expected.validFrom));
    t.equal(parsed.notAfterMs, Date.parse(expected.validTo));
    t.equal(
      formatTime(parsed.notAfterMs),
      new Date(expected.validTo).toISOString().replace('.000', ''),
    );
    t.equal(parsed.extensions.basicConstraints?.isCa ?? false, expected.ca);
    t.equal(
      formatName(parsed.subjectName),
      expected.subject
        .split('\n')
        .reverse()
        .join(',')
        .replace('OU=sales,OU=client', 'OU=client+OU=sales'),
    );
  }
});

t.test('certificate: dates are those of the calendar', async (t) => {
  const dates = [
    '500101000000Z',
    '691231235959Z',
    '000229120000Z',
    '240229235959Z',
    '491231235959Z',
  ];
  for (const notAfter of dates) {
    const { der } = issue({ notAfter });
    const parsed = parseCertificate(nodeCertificates, der);
    const expected = Date.parse(new X509Certificate(der).validTo);
    t.equal(typeof parsed === 'string' ? parsed : parsed.notAfterMs, expected, notAfter);
    t.equal(formatTime(expected), new Date(expected).toISOString().replace('.000', ''));
  }
  for (const notAfter of [
    '230229000000Z',
    '231301000000Z',
    '230101240000Z',
    '2301010000Z0',
    '230101000000+0000',
  ]) {
    t.equal(
      parseCertificate(nodeCertificates, issue({ notAfter }).der),
      'x509: malformed time',
      notAfter,
    );
  }
});

t.test(
  'certificate: random changes never cause an exception, nor different verdicts',
  async (t) => {
    const random = new SeededRandom(2n, 'certificates');
    let accepted = 0;
    for (const der of richCertificates) {
      for (let round = 0; round < 300; round++) {
        const changed = damage(random, der);
        const result = parseCertificate(nodeCertificates, changed);
        if (typeof result !== 'string') accepted++;
        if (typeof result !== typeof parseCertificate(portable, changed))
          t.fail(`the implementations disagree on ${Buffer.from(changed).toString('hex')}`);
      }
    }
    t.ok(accepted > 100 && accepted < 1000, `${accepted}`);
    for (let round = 0; round < 2_000; round++) {
      const result = parseCertificate(nodeCertificates, random.bytes(random.below(200)));
      if (typeof result !== 'string') t.fail(`round ${round}`);
    }
  },
);

t.test(
  'certificate: many parts are read in one pass, and more than 64 KiB are refused',
  async (t) => {
    const size = 60_000;
    const many = (part: Uint8Array) =>
      Array.from({ length: Math.floor(size / part.length) }, () => part);
    const names = Array.from({ length: 3000 }, (_, index) => [2, `${index}.example.com`] as const);
    const inputs = {
      'many attributes': issue({
        subject: name(Array.from({ length: 1200 }, () => ['2.5.4.11', 'unit'])),
      }),
      'many names': issue({ extensions: [extensions.alternativeNames(...names)] }),
      'a long name': issue({
        extensions: [extensions.alternativeNames([2, `${'a.'.repeat(25_000)}a`])],
      }),
      'a long mail address': issue({
        extensions: [extensions.alternativeNames([1, `"${'\\a'.repeat(25_000)}`])],
      }),
      'a long URI': issue({
        extensions: [extensions.alternativeNames([6, `a://${':1'.repeat(25_000)}`])],
      }),
      'many constraints': issue({ extensions: [extensions.nameConstraints(names)] }),
    };
    for (const [title, { der }] of Object.entries(inputs)) {
      const result = parseCertificate(nodeCertificates, der);
      t.equal(typeof result === 'string' ? result : 'valid', 'valid', title);
    }
    const twice = issue({ extensions: many(extension('1.2.3', new Uint8Array(0))) }).der;
    t.match(parseCertificate(nodeCertificates, twice), /duplicate extension with OID "1.2.3"/);
    const long = issue({ extensions: [extension('1.2.3', new Uint8Array(65_536))] }).der;
    t.match(parseCertificate(nodeCertificates, long), /bytes, more than 65536/);
  },
);

t.test('PEM: finds the first valid block', async (t) => {
  const [a, b] = [Uint8Array.of(1), Uint8Array.of(2)];
  const read = (text: string) => readPem(toUtf8(text));
  t.strictSame(read(toPem(a) + toPem(b)), { type: 'CERTIFICATE', bytes: a });
  t.strictSame(read(`text\r\n${toPem(a).replaceAll('\n', ' \r\n')}`)?.bytes, a);
  t.strictSame(read(toPem(a).replace('AQ==', '!') + toPem(b))?.bytes, b, 'after a malformed one');
  t.strictSame(read(`-----BEGIN X-----\n${toPem(a)}`)?.bytes, a, 'after one without an end');
  t.equal(read(toPem(a).replace('END CERT', 'END DERT')), undefined, 'another type at the end');
  t.equal(read(` ${toPem(a)}`), undefined, 'not at the start of a line');
  t.equal(read(`${toPem(a).trimEnd()} x`), undefined, 'text behind the end');
  t.equal(read(`${toPem(a).trimEnd()}${' '.repeat(200_000)}x`), undefined, 'much white space');
  t.equal(read('-----BEGIN X-----\n'.repeat(3_000) + '-----END Y-----\n'.repeat(3_000)), undefined);
});
