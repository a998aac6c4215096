import t from 'tap';
import { formatPolicy } from '../../../ledger/fabric/bft.ts';
import { toUtf8 } from '../../../ledger/protobuf.ts';

t.test('policy text: policies are printed as Go prints them', async (t) => {
  const texts: Readonly<Record<string, string>> = {
    Writers: 'Writers',
    '"\\\'\t\r\n\u0001\u007f': '\\"\\\\\'\\t\\r\\n\\x01\\x7f',
    'ä€😀\ufeff': 'ä€😀\ufeff',
    '\u0080\u009f\u00a0': '\\u0080\\u009f\u00a0',
  };
  for (const [text, printed] of Object.entries(texts)) {
    t.equal(formatPolicy({ type: 3, value: toUtf8(text) }), `type:3 value:"${printed}"`);
  }
  const invalid = Uint8Array.of(0xff, 0x41, 0xc3, 0x28, 0xe2, 0x82);
  t.equal(formatPolicy({ type: 1, value: invalid }), 'type:1 value:"\\xffA\\xc3(\\xe2\\x82"');
  t.equal(formatPolicy({ type: 0, value: Uint8Array.of(65) }), 'value:"A"');
  t.equal(formatPolicy({ type: 2, value: new Uint8Array() }), 'type:2');
});
