/** The proposal that a new orderer shows in its certificate, and its file. */
import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import t from 'tap';
import { encodeKeyCertificate, readAttachment } from '../../api/formats/key-certificate.ts';
import { generateSigner } from '../../ledger/crypto/node.ts';
import {
  formatIntroduction,
  introductionFile,
  packProposal,
  readIntroduction,
  unpackProposal,
} from '../../orderer/files/introduction.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

const bytesOf = (seed: number, outputLength: number) =>
  createHash('shake128', { outputLength }).update(`${seed}`).digest();
const proposalOf = (seed: number) => ({
  terms: bytesOf(seed, 1 + 3 * seed),
  approvals: Array.from({ length: seed % 4 }, (_, at) => ({
    key: `${at}`,
    signature: bytesOf(at, 64),
  })),
});

t.test(
  'introduction: a proposal passes a certificate unchanged, and damage throws nothing',
  async (t) => {
    const { signer } = generateSigner('ed25519');
    const seeds = Array.from({ length: 300 }, (_, seed) => seed);
    const read = seeds.map((seed) => {
      const packed = packProposal(proposalOf(seed));
      const certificate = encodeKeyCertificate(signer, packed);
      const damage = (bytes: Uint8Array) => [
        bytes.subarray(0, seed),
        bytes.map((byte, at) => (at === seed % bytes.length ? bytesOf(seed, 1)[0]! : byte)),
      ];
      damage(certificate).forEach(readAttachment);
      damage(packed).forEach(unpackProposal);
      for (const bytes of damage(inflateRawSync(packed))) unpackProposal(deflateRawSync(bytes));
      return unpackProposal(readAttachment(certificate)!);
    });
    t.equal(JSON.stringify(read), JSON.stringify(seeds.map(proposalOf)));
    t.equal(readAttachment(encodeKeyCertificate(signer)), undefined);
    t.notOk(unpackProposal(packProposal({ terms: new Uint8Array(1 << 20), approvals: [] })));
  },
);

t.test('introduction: a damaged file is named', async (t) => {
  const folder = await makeTempFolder(t);
  t.equal(readIntroduction(folder), undefined);
  const introduction = { urls: { 2: 'http://b.invalid:8001' }, proposal: proposalOf(3) };
  writeFileSync(introductionFile(folder), formatIntroduction(introduction));
  t.same(readIntroduction(folder), introduction);
  for (const text of ['{', 'null', '{"urls":{"1":"file:///a"}}']) {
    writeFileSync(introductionFile(folder), text);
    t.throws(() => readIntroduction(folder), /introduction.json is damaged/);
  }
});

t.test('introduction: a shown proposal has a bounded number of approvals', async (t) => {
  const approvals = Array(10_000).fill({ key: 'a', signature: Uint8Array.of(1) });
  t.ok(unpackProposal(packProposal({ terms: Uint8Array.of(1), approvals })) === undefined);
});
