import t from 'tap';
import { countSamples, type ProfileNode } from '../../bench/rest/profile/stages.ts';

type Frame = { readonly name?: string; readonly file?: string; readonly calls?: readonly Frame[] };

/** Numbers the functions of a call tree, each with one sample. */
function profileOf(root: Frame): ProfileNode[] {
  const nodes: ProfileNode[] = [];
  const add = ({ name = '', file = '', calls = [] }: Frame): number => {
    const id = nodes.length + 1;
    const children: number[] = [];
    nodes.push({ id, callFrame: { functionName: name, url: file }, hitCount: 1, children });
    for (const call of calls) children.push(add(call));
    return id;
  };
  add(root);
  return nodes;
}

const stagesOf = (...calls: readonly Frame[]) =>
  Object.fromEntries(countSamples(profileOf({ name: '(program)', calls })));
const project = 'file:///opt/verbatim/out/';

t.test('profile: a sample belongs to the innermost function with a stage', async (t) => {
  const hash = {
    name: 'sha256',
    file: `${project}ledger/crypto/node.js`,
    calls: [{ name: 'copy' }],
  };
  const blocks = { file: `${project}orderer/blocks/assembler.js`, calls: [hash] };
  const turn = { file: `${project}orderer/channel/channel.js`, calls: [blocks] };
  t.strictSame(stagesOf(turn), { 'event loop': 1, 'other JavaScript': 1, blocks: 3 });
  const sign = { ...hash, name: 'sign' };
  t.strictSame(stagesOf({ ...blocks, calls: [sign] }), {
    'event loop': 1,
    blocks: 1,
    signatures: 2,
  });
});

t.test('profile: code of Node belongs to its caller, or to HTTP if it has none', async (t) => {
  const parser = { file: 'node:_http_common', calls: [{ file: 'node:events' }] };
  t.strictSame(stagesOf(parser, { file: 'node:timers' }), {
    'event loop': 1,
    'HTTP and REST': 2,
    'other JavaScript': 1,
  });
  const journal = { file: `${project}orderer/journal/disk-journal.js`, calls: [parser] };
  t.strictSame(stagesOf(journal), { 'event loop': 1, journal: 3 });
});

t.test('profile: idle time does not count, garbage collection counts for itself', async (t) => {
  const collection = { name: '(garbage collector)' };
  const ledger = { file: `${project}ledger/store/record.js`, calls: [collection] };
  t.strictSame(stagesOf({ name: '(idle)' }, ledger, { name: 'toString' }), {
    'event loop': 1,
    ledger: 1,
    'garbage collection': 1,
    'other JavaScript': 1,
  });
});
