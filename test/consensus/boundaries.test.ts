/** What only the fault model or a protocol may know is written nowhere else in the product. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';

const root = join(import.meta.dirname, '../../..');
const folders = ['api', 'bench', 'cli', 'coordination', 'deploy', 'fabric', 'ledger', 'orderer'];
const files = folders
  .flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true }).map((name) => `${folder}/${name}`),
  )
  .filter((path) => /\.(ts|mjs)$/.test(path))
  .map((path) => {
    const text = readFileSync(join(root, path), 'utf8');
    return { path, code: text.replace(/\/\*[\s\S]*?\*\/|\/\/ .*/g, '') };
  });

const filesWith = (pattern: RegExp): string[] =>
  files.filter(({ code }) => pattern.test(code)).map(({ path }) => path);
const isOutsidePbft = (path: string): boolean => !path.startsWith('orderer/consensus/pbft/');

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
  t.strictSame(filesWith(/view %/i).filter(isOutsidePbft), []);
});
