/** Proofs, checkpoints and policies: what the verifiers accept, and what they say of everything else. */
import t from 'tap';
import { parseBlock } from '../../ledger/block.ts';
import { makeGenesis } from '../../ledger/config/genesis.ts';
import { nodeCrypto as crypto, generateSigner } from '../../ledger/crypto/node.ts';
import { portableCrypto } from '../../ledger/crypto/portable.ts';
import { originPrefix } from '../../proofs/chain-policy.ts';
import { verifyCheckpoint } from '../../proofs/checkpoint.ts';
import { hasQuorum, parsePolicy } from '../../proofs/policy.ts';
import { formatProof, verifyProof } from '../../proofs/proof.ts';
import { formatKey, noteKey, parseKey } from '../../proofs/signed-note.ts';
import { formatTilePath, parseTilePath, tileAt } from '../../proofs/tiles.ts';
import { SignedChain } from '../support/signed-chain.ts';
import { codeOf, productFolders, sources } from '../support/sources.ts';
import { LogGroup, whenAvailable } from './log-group.ts';

const chain = new SignedChain(4, 1.7e12, { proofs: true });
chain.extend('first', 'second', 'third');
chain.extend('fourth', 'fifth');
const group = new LogGroup(chain);
const { policy } = group;
const envelope = parseBlock(chain.blocks[1]!)!.data[1]!;
const parts = await whenAvailable(() => group.members[0]!.log.proveEntry({ block: 1, index: 1 }));
await group.close();
const { checkpoint } = parts;
const proof = formatProof(parts, envelope);

const whyNot = (verdict: { ok: true } | { ok: false; why: string }) => !verdict.ok && verdict.why;

t.test(
  'proof: shows one envelope, its place and its agreed time, with both kinds of crypto',
  async (t) => {
    for (const each of [crypto, portableCrypto]) {
      const verdict = verifyProof(each, proof, policy);
      t.match(verdict, {
        ok: true,
        block: 1,
        index: 1,
        timeMs: 1.7e12 + 1,
        checkpoint: { size: 6 },
      });
      t.same(verdict.ok && Buffer.from(verdict.envelope), Buffer.from(envelope));
    }
  },
);

t.test('proof: no changed character and no missing end goes unnoticed', async (t) => {
  const accepted: number[] = [];
  for (let at = 0; at < proof.length; at++) {
    const changed = proof.slice(0, at) + (proof[at] === 'A' ? 'B' : 'A') + proof.slice(at + 1);
    // The last line end carries no meaning.
    if (
      [changed, proof.slice(0, Math.min(at, proof.length - 2))].some(
        (text) => verifyProof(crypto, text, policy).ok,
      )
    )
      accepted.push(at);
  }
  // Each of the log's two signatures suffices, and one with another name or ID is ignored.
  const names = [...proof.matchAll(/— verbatim\/log\S+ .{6}/g)];
  const isInName = (at: number) =>
    names.some(({ index, 0: name }) => at >= index && at < index + name.length);
  t.strictSame(
    accepted.filter((at) => !isInName(at)),
    [],
  );
});

t.test('proof: an error names the cause', async (t) => {
  const other = parseBlock(chain.blocks[1]!)!.data[0]!;
  const [cosignature] = checkpoint.split('\n').slice(-2);
  const withoutLast = checkpoint.slice(0, -cosignature!.length - 1);
  const [remaining] = withoutLast.split('\n').slice(-2);
  const withCheckpoint = (text: string) => formatProof({ ...parts, checkpoint: text }, envelope);
  for (const [text, why] of [
    ['', /proof is empty/],
    [Buffer.from(proof) as never, /not a string/],
    ['{"version": 1}', /begin with .*c2sp/],
    [proof.slice(0, 100), /cut off before/],
    [`${proof}${'\n'.repeat(11e6)}`, /longer than/],
    [formatProof(parts, other), /envelope in the proof/],
    [formatProof({ ...parts, index: 3 }, envelope), /do not lead/],
    [formatProof({ ...parts, index: 6, path: parts.path.slice(1) }, envelope), /do not lead/],
    [
      formatProof({ ...parts, path: Array(64).fill(parts.path[0]) }, envelope),
      /more than 63 hashes/,
    ],
    [withCheckpoint(withoutLast), /2 witnesses .* no quorum/],
    [withCheckpoint(`${withoutLast}${remaining}\n`), /2 witnesses .* no quorum/],
    [withCheckpoint(checkpoint.replace(/— verbatim\/log.*\n/g, '')), /no log key/],
    [withCheckpoint(checkpoint.replace('\n6\n', '\n7\n')), /signature 1 .* is invalid/],
    [withCheckpoint(checkpoint + `${cosignature}\n`.repeat(100)), /more than 100 signatures/],
  ] as const)
    t.match(whyNot(verifyProof(crypto, text, policy)), why);
});

t.test(
  'checkpoint: unknown signatures are ignored, and another chain has another origin',
  async (t) => {
    const unknown = `— example.com/witness ${Buffer.alloc(2432).toString('base64')}\n`;
    t.match(verifyCheckpoint(crypto, checkpoint + unknown.repeat(16), policy), {
      ok: true,
      size: 6,
    });
    const other = new LogGroup(new SignedChain(4, 0, { proofs: true }));
    await other.close();
    t.match(whyNot(verifyCheckpoint(crypto, checkpoint, other.policy)), /another log/);
  },
);

t.test('keys: the example of c2sp.org/signed-note has the same ID here', async (t) => {
  const example = 'example.com/foo+530d903a+AekyeRrm56hApGFkyQR4ZCbV54Id2LKaANYcrnKv3U2k';
  t.equal(formatKey(parseKey(crypto.sha256, 'the key', example, 'log')!), example);
});

t.test('policy: groups may be nested, and nothing counts twice', async (t) => {
  const key = (byte: number, role: 'log' | 'witness' = 'witness') =>
    formatKey(noteKey(crypto.sha256, `key${byte}`, role, Buffer.alloc(32, byte)));
  const witnesses = [1, 2, 3].map(
    (byte) => `  witness\tw${byte} ${key(byte)} https://example.com\n`,
  );
  const head = `# A comment\n\nlog ${key(0, 'log')}\n${witnesses.join('')}`;
  const nested = parsePolicy(
    crypto.sha256,
    `${head}group a any w1 w2\ngroup b all a w3\nquorum b\n`,
  );
  const sets = [['w1', 'w3'], ['w2', 'w3'], ['w1', 'w2'], ['w3'], []];
  t.strictSame(
    sets.map((set) => hasQuorum(nested, set)),
    [true, true, false, false, false],
  );
  for (const [text, why] of [
    [head, /names no quorum/],
    ['quorum none\n', /names no log/],
    [`${head}witness w4 ${key(1)}\n`, /line 7 .* repeats the key/],
    [`${head}witness w1 ${key(4)}\n`, /name .*in use/],
    [`${head}witness none ${key(4)}\n`, /name .*in use/],
    [`${head}witness w4 ${key(4, 'log')}\n`, /not an Ed25519 key of the type 4/],
    [`${head}witness w4 x${key(4)}\n`, /match its name/],
    [`${head}group a 2 w1 w1\n`, /listed already/],
    [`${head}group a 1 none\n`, /no earlier line/],
    [`${head}group a 1 a\n`, /no earlier line/],
    [`${head}group a 0 w1\n`, /not from 1 to 1/],
    [`${head}group a 2 w1\n`, /not from 1 to 1/],
    [`${head}quorum w1\nquorum none\n`, /second quorum/],
    [`${head}quorum w1\x01\n`, /control character/],
    [`${head}trust all\n`, /not a log/],
    ['#\n'.repeat(200_000), /longer than/],
  ] as const)
    t.match(whyNot(verifyCheckpoint(crypto, checkpoint, text)), why);
});

t.test('tiles: paths and widths are those of c2sp.org/tlog-tiles', async (t) => {
  const paths = [
    [0, 69_999],
    [1, 272],
    [1, 255],
    [2, 0],
  ].map(([level, position]) => formatTilePath(tileAt(level!, position!, 70_000)));
  t.strictSame(paths, ['0/273.p/112', '1/001.p/17', '1/000', '2/000.p/1']);
  t.strictSame(parseTilePath('entries/x001/x234/067'), {
    level: 'entries',
    index: 1_234_067,
    width: 256,
  });
  for (const path of [
    '0/1',
    '00/001',
    '64/000',
    '0/x000/001',
    '0/001/002',
    '0/000.p/0',
    '0/000.p/256',
    '0/000.p/01',
    '0/000/',
  ])
    t.equal(parseTilePath(path), undefined, path);
});

t.test(
  'signatures: no other text that is signed begins like a checkpoint or a cosignature',
  async (t) => {
    // Blocks, envelopes and approvals are protobuf, whose first byte is no letter. All other texts begin with a label.
    const labels = sources(productFolders)
      .filter(({ path }) => !path.startsWith('proofs/'))
      .flatMap((source) => source.text.match(/(?<=['`])(verbatim\/|cosignature)[^'`]*/g) ?? []);
    t.ok(labels.includes('verbatim/batch/1'));
    // A label with a variable in this place could be `log`, so the possible values are checked, too.
    const hasKindLog = sources(['orderer/consensus', 'ledger/verify']).some((source) =>
      /'log'/.test(codeOf(source)),
    );
    t.notOk(hasKindLog);
    t.strictSame(
      labels.filter(
        (label) => label.startsWith(originPrefix.slice(0, -1)) || label.startsWith('cosignature'),
      ),
      [],
    );
  },
);

t.test('setting: proofs is refused for a consenter with a P-256 key', async (t) => {
  const identity = generateSigner('p256').signer.publicKeyPem;
  const consenters = [{ id: 1, host: 'localhost', port: 1, mspId: 'OrdererMSP', identity }];
  const options = {
    channel: 'main',
    consenters,
    administrators: [],
    timestampMs: 0,
    nonce: Buffer.alloc(24),
  };
  t.throws(
    () => makeGenesis({ ...options, writers: 'anyone', settings: { proofs: true } }),
    /needs Ed25519 keys/,
  );
});
