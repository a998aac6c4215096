/** Certificates with every extension that is read, as starting points for random changes. */

import { encodeElement, tags } from '../../../../ledger/der.ts';
import { toUtf8 } from '../../../../ledger/protobuf.ts';
import {
  extension,
  extensions,
  generateKey,
  issue,
  name,
  objectIdentifier,
} from '../../../support/fabric/certificate-writer.ts';

const sequence = (...parts: readonly Uint8Array[]) => encodeElement(tags.sequence, ...parts);
const policy = objectIdentifier('1.2.3.4');
const uri = encodeElement(0x86, toUtf8('http://example.com/ca'));

export const richCertificates: readonly Uint8Array[] = [
  issue({
    isCa: true,
    pathLength: 1,
    subject: name([
      ['2.5.4.6', 'CH'],
      ['2.5.4.10', 'Example'],
      ['2.5.4.3', 'ca'],
    ]),
    extensions: [
      extensions.nameConstraints(
        [
          [1, 'ann@example.com'],
          [2, '.example.com'],
          [7, Uint8Array.of(10, 0, 0, 0, 255, 0, 0, 0)],
        ],
        [[6, 'bad.example.com']],
      ),
      extension('2.5.29.32', sequence(sequence(policy))),
      extension('2.5.29.33', sequence(sequence(policy, policy))),
      extension(
        '2.5.29.36',
        sequence(encodeElement(0x80, Uint8Array.of(1)), encodeElement(0x81, Uint8Array.of(2))),
        true,
      ),
      extension('2.5.29.54', encodeElement(tags.integer, Uint8Array.of(3)), true),
    ],
  }).der,
  issue({
    units: ['client', 'sales'],
    extensions: [
      extensions.extendedKeyUsage('1.3.6.1.5.5.7.3.1', '2.5.29.37.0'),
      extensions.alternativeNames(
        [1, 'ann@example.com'],
        [2, 'a.example.com'],
        [6, 'https://user@a.example.com:8000/path?query#fragment'],
        [7, Uint8Array.of(10, 0, 0, 1)],
        [8, policy.subarray(2)],
      ),
      extension('2.5.29.31', sequence(sequence(encodeElement(0xa0, encodeElement(0xa0, uri))))),
      extension(
        '1.3.6.1.5.5.7.1.1',
        sequence(sequence(objectIdentifier('1.3.6.1.5.5.7.48.1'), uri)),
      ),
      extension('1.2.3.4.5.6.7.8.1', toUtf8('{"attrs":{}}')),
    ],
  }).der,
  issue({ key: generateKey('rsa'), subject: name([['2.5.4.3', 'RSA']], tags.printableString) }).der,
  issue({ key: generateKey('ed25519'), notAfter: '500101000000+0100' }).der,
];
