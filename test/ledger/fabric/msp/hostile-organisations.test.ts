import t from 'tap';
import { nodeCrypto } from '../../../../ledger/crypto/node.ts';
import { readMsp } from '../../../../ledger/fabric/msp/msp.ts';
import {
  bytesField,
  concat,
  empty,
  getBytes,
  messageField,
  textField,
} from '../../../../ledger/protobuf.ts';
import { mspConfig, usualNodeOus } from '../../../support/fabric/msp-config.ts';
import { TestOrganisation } from '../../../support/fabric/organisation.ts';

const usual = { roots: [new TestOrganisation('Org').authority.certificate], nodeOus: usualNodeOus };

t.test('organisation: a hash function is not looked up among the members of objects', async (t) => {
  for (const name of ['constructor', '__proto__', 'toString']) {
    const config = mspConfig({ ...usual, hashes: ['SHA2', name] });
    t.throws(() => readMsp(nodeCrypto, config, 'v3.0'), /hash function not recognized/, name);
  }
});

t.test('organisation: the parts of a message count together, as in peers', async (t) => {
  const config = (more: Uint8Array) =>
    bytesField(2, concat([getBytes(mspConfig({ ...usual, hashes: ['SHA2', 'MD5'] }), 2), more]));
  const isRefused = /hash function not recognized \[MD5\]/;
  t.throws(() => readMsp(nodeCrypto, config(empty), 'v3.0'), isRefused);
  const family = messageField(8, textField(1, 'SHA2'));
  t.throws(() => readMsp(nodeCrypto, config(family), 'v3.0'), isRefused);
});
