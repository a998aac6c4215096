import t from 'tap';
import { DerReader, encodeElement, tags } from '../../../../ledger/der.ts';
import { SeededRandom } from '../../../support/seeded-random.ts';
import { fromHex } from '../../../support/vectors.ts';

const reader = (hex: string) => new DerReader(fromHex(hex));

t.test('DER: lengths and integers have their shortest form', async (t) => {
  t.strictSame(reader('0201ff').readInteger(), fromHex('ff'));
  t.strictSame(reader('02020080').readInteger(), fromHex('0080'));
  const malformed = {
    'a long length of 1': '02810101',
    'a length with a leading zero': `0282008${'0'}${'01'.repeat(128)}`,
    'an indefinite length': '02800100',
    'a length of five bytes': '0285000000000101',
    'a length beyond the end': '020201',
    'no length': '02',
    'an integer without bytes': '0200',
    'a padded integer': '0202007f',
    'a padded negative integer': '0202ff80',
    'a tag of several bytes': '1f0201',
  };
  for (const [title, hex] of Object.entries(malformed))
    t.equal(reader(hex).readInteger(), undefined, title);
});

t.test('DER: reads each type, and nothing else as it', async (t) => {
  t.equal(reader('0101ff').readBoolean(), true);
  t.equal(reader('010100').readBoolean(), false);
  t.equal(reader('010101').readBoolean(), undefined, 'another true');
  t.equal(reader('0102ffff').readBoolean(), undefined, 'two bytes');
  t.equal(reader('02020100').readUint(), 256);
  t.equal(reader('0201ff').readUint(), undefined, 'a negative number');
  t.equal(reader('020701000000000000').readUint(), undefined, 'a number above 2^47');
  t.equal(reader('06022a86').readObjectIdentifier(), undefined, 'an incomplete identifier');
  t.equal(reader('06062a864886f70d').readObjectIdentifier(), '1.2.840.113549');
  t.equal(reader('0603813403').readObjectIdentifier(), '2.100.3');
  t.equal(reader('0603800103').readObjectIdentifier(), undefined, 'a padded identifier');
  t.equal(reader('06058880808000').readObjectIdentifier(), undefined, '2^31');
  t.equal(reader('0600').readObjectIdentifier(), undefined, 'no identifier');
  t.strictSame(reader('03020780').readBitString(), { bytes: fromHex('80'), unusedBits: 7 });
  t.equal(reader('03020781').readBitString(), undefined, 'unused bits that are set');
  t.equal(reader('030108').readBitString(), undefined, 'eight unused bits');
  t.equal(reader('030101').readBitString(), undefined, 'an unused bit of nothing');
  t.equal(reader('03020780').readWholeBytes(), undefined, 'a part of a byte');
  t.equal(reader('0201ff').read(tags.octetString), undefined, 'another tag');
});

t.test('DER: reads what it encodes, at all lengths', async (t) => {
  for (const length of [0, 127, 128, 255, 256, 65_535, 65_536]) {
    const content = new Uint8Array(length).fill(7);
    const outer = new DerReader(encodeElement(tags.octetString, content));
    t.strictSame(outer.read(tags.octetString), content);
    t.ok(outer.isEmpty);
  }
});

/** Reads everything in random input, and counts elements. */
function walk(der: DerReader, depth: number): number {
  let count = 0;
  while (!der.isEmpty) {
    const tag = der.tag as number;
    const content = der.read(tag);
    if (content === undefined) return count;
    count++;
    if (depth < 20) count += walk(new DerReader(content), depth + 1);
  }
  return count;
}

t.test('DER: elements of random bytes never overlap or exceed them', async (t) => {
  const random = new SeededRandom(1n, 'elements');
  let elements = 0;
  for (let round = 0; round < 20_000; round++) {
    const bytes = random.bytes(random.below(40));
    // Short lengths are more often valid.
    for (let at = 1; at < bytes.length; at += 3) bytes[at] = random.below(12);
    const der = new DerReader(bytes);
    let total = 0;
    while (!der.isEmpty) {
      const element = der.readElement();
      if (element === undefined) break;
      total += element.length;
      elements++;
    }
    if (total > bytes.length || (der.isEmpty && total !== bytes.length)) t.fail(`round ${round}`);
    walk(new DerReader(bytes), 0);
  }
  t.ok(elements > 10_000);
});
