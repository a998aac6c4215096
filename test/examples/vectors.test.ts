/** Keeps the test vectors of `docs/other-languages.md` true, and runs the Python example on them. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { writerNonceOf } from '../../api/formats/idempotency-keys.ts';
import { toHex } from '../../base/text.ts';
import { rootOf } from '../../client/light/configs.ts';
import { requireValid } from '../../client/light/source.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { parseEnvelope } from '../../ledger/envelope.ts';
import { encodeAnchor, followConfigs } from '../../ledger/verify/anchor.ts';
import { verifyReceipt } from '../../ledger/verify/receipt.ts';
import { mailChanges } from '../support/mailed-texts.ts';
import { root } from '../support/sources.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { examples, python, skipReason } from './python.ts';
import { vectors } from './vectors.ts';

const file = join(examples, 'vectors.json');

t.test('test vectors: the file and the page have what the encoders produce', async (t) => {
  t.strictSame(JSON.parse(readFileSync(file, 'utf8')), vectors);
  const page = readFileSync(join(root, 'docs/other-languages.md'), 'utf8');
  const listing = page.slice(page.indexOf('## Test vectors')).split('```')[1]!;
  const [envelope, id] = listing.split(/^id/m).map((part) => part.replace(/#.*|\s/g, ''));
  t.equal(envelope, vectors.envelopes[0]!.envelope);
  t.equal(id, vectors.envelopes[0]!.id);
  t.match(page, `\`Müller\` gives \`${toHex(writerNonceOf(nodeCrypto.sha256, 'Müller'))}\``);
});

t.test('test vectors: the verifier accepts the receipts, and rejects the forgeries', async (t) => {
  const genesis = Buffer.from(vectors.genesis, 'base64');
  for (const [name, receipt] of Object.entries(vectors.receipts))
    t.match(verifyReceipt(nodeCrypto, receipt, genesis), { ok: true }, name);
  for (const { what, receipt, replace } of vectors.forgeries) {
    const forged = { ...vectors.receipts[receipt], ...replace };
    t.equal(verifyReceipt(nodeCrypto, forged, genesis).ok, false, what);
  }
});

t.test('Python example: agrees with the test vectors', { skip: skipReason() }, async (t) => {
  const { stdout, stderr } = await python(join(root, 'test/examples/run_vectors.py'), file);
  t.equal(stderr, '');
  const results = JSON.parse(stdout);
  t.equal(results.envelopes[0][0], vectors.envelopes[0]!.envelope);
  for (const [index, { algorithm, pem, payload }] of vectors.envelopes.entries()) {
    const isValid = (hex: string): boolean => {
      const parts = parseEnvelope(Buffer.from(hex, 'hex'))!;
      const key = nodeCrypto.publicKey(pem)!;
      return toHex(parts.payload) === payload && key.verify(parts.payload, parts.signature);
    };
    t.ok(results.envelopes[index].every(isValid), algorithm);
  }
  t.strictSame(
    results.headers,
    vectors.headers.map(({ der }) => der),
  );
  t.strictSame(
    results.receipts,
    Object.values(vectors.receipts).map(({ id, header, index }) => ({
      id,
      block: Number(header.number),
      index,
      timeMs: 1_700_000_000_000,
      ...(Number(header.number) >= 4 && {
        restarts: [{ block: 4, signers: ['administrator 1', 'administrator 2'] }],
      }),
    })),
  );
  for (const [index, { step, what }] of vectors.forgeries.entries())
    t.match(results.forgeries[index], new RegExp(`^step ${step}:`), what);
});

t.test('Python example: takes an anchor in place of block 0', { skip: skipReason() }, async (t) => {
  const folder = await makeTempFolder(t);
  const [anchorFile, receiptFile] = [join(folder, 'anchor'), join(folder, 'receipt')];
  const { restarted, changed, crash } = vectors.receipts;
  const genesis = rootOf(nodeCrypto, Buffer.from(vectors.genesis, 'base64'));
  const blocks = restarted.members.blocks.map((text) => Buffer.from(text, 'base64'));
  const anchor = encodeAnchor(requireValid(followConfigs(nodeCrypto, genesis, blocks)));
  writeFileSync(anchorFile, `\ufeff${Buffer.from(anchor)}`.replaceAll('\n', '\r\n'), 'utf16le');
  const verify = (receipt: object, change = (text: string) => text) => {
    writeFileSync(receiptFile, change(JSON.stringify(receipt)));
    return python(join(examples, 'client.py'), 'verify', anchorFile, receiptFile);
  };
  for (const receipt of [restarted, crash]) {
    const verdict = JSON.parse((await verify(receipt)).stdout);
    t.match(verdict, { id: receipt.id, restarts: undefined }, 'the anchor vouches for its restart');
  }
  t.match(await verify(changed), { code: 1, stderr: /older than the anchor.*\(unproven\)/ });
  t.match(await verify({ ...crash, header: 7 }), { code: 1, stderr: /\(damaged\)/ });
  t.match(await verify({ ...crash, id: '00' }), { code: 1, stderr: /\(forged\)/ });
  t.match(await verify(crash, mailChanges['wrapped and quoted']), { code: 0 });
  writeFileSync(
    anchorFile,
    Buffer.from(anchor)
      .toString()
      .replace(/\n.{64}/, ''),
  );
  t.match(await verify(crash), { code: 1, stderr: /checksum.*\(damaged\)/ });
});
