import t from 'tap';
import { pbftFrameKinds } from '../../orderer/consensus/pbft/wire/codec.ts';
import { pbftRecordKinds } from '../../orderer/consensus/pbft/wire/records.ts';
import { twoPhaseFrameKinds } from '../../orderer/consensus/two-phase/wire/codec.ts';
import { twoPhaseRecordKinds } from '../../orderer/consensus/two-phase/wire/records.ts';
import { frameKinds, logFrameKind } from '../../orderer/encoding/frame-kinds.ts';
import { recordKinds } from '../../orderer/encoding/record-kinds.ts';
import { productFolders, sources } from '../support/sources.ts';

// The counter shares no code with an orderer, so it computes its own quorum.
const folders = productFolders.filter((name) => name !== 'counter');
const files = sources(folders).map(({ path, text }) => {
  return { path, code: text.replace(/\/\*[\s\S]*?\*\/|\/\/ .*/g, '') };
});

const filesWith = (pattern: RegExp): string[] =>
  files.filter(({ code }) => pattern.test(code)).map(({ path }) => path);
const isOutsideProtocols = (path: string): boolean => !/^orderer\/consensus\/[^/]+\//.test(path);

t.test('boundaries: only the fault model computes f and the quorum', async (t) => {
  const formula = /- 1\) \/ 3|\b[23] \* f\b|\+ f \+ 1\) \/ 2/;
  t.strictSame(filesWith(formula), ['ledger/fault-model.ts']);
});

t.test('boundaries: an orderer takes the fault model from the config', async (t) => {
  const callers = filesWith(/byzantineFaultModel\(/);
  t.strictSame(
    callers.filter((path) => path.startsWith('orderer/')),
    [],
  );
});

t.test('boundaries: only the protocol knows which replica is the primary of a view', async (t) => {
  t.strictSame(filesWith(/view %/i).filter(isOutsideProtocols), []);
});

t.test('boundaries: only the selection of the protocol imports one', async (t) => {
  // The benchmark of long chains writes the journal of its orderers itself.
  const importers = filesWith(/from '[^']*\/(pbft|two-phase|consensus\/shared)\//).filter(
    (path) => !path.startsWith('bench/'),
  );
  t.strictSame(importers, ['orderer/epoch/select-protocol.ts']);
});

t.test(
  'boundaries: the frames and records of a protocol have other kinds than the stages',
  async (t) => {
    const { suspicion, ...distinctRecordKinds } = recordKinds;
    t.equal(suspicion, recordKinds.strictBlocks, 'so version 0.4 skips a suspicion');
    for (const tables of [
      [frameKinds, { logFrameKind }, pbftFrameKinds],
      [frameKinds, { logFrameKind }, twoPhaseFrameKinds],
      [distinctRecordKinds, pbftRecordKinds, twoPhaseRecordKinds],
    ]) {
      const kinds = tables.flatMap((table) => Object.values(table));
      t.equal(new Set(kinds).size, kinds.length);
    }
  },
);
