/**
 * `npm run mutants` applies each mutant to a copy of the compiled code, and prints which check
 * detects it. `-- M12 M40` selects mutants, `-- --sample 9` a random one of each promise.
 * Whatever is selected, it first checks that all mutants fit the code, so `-- --sample 0` does only that.
 */

import { existsSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { SeededRandom } from '../support/seeded-random.ts';
import { root } from '../support/sources.ts';
import { allMutants, drawSample } from './all-mutants.ts';
import { type Check, checksFor } from './checks.ts';
import { findMisfit, injectMutant, isNative, type Mutant } from './mutant.ts';
import { MutantSandbox } from './mutant-sandbox.ts';

type MutantResult = {
  readonly mutant: Mutant;
  readonly detectedBy: Check | undefined;
  readonly cpuSeconds: number;
};

const verifiedChecks = new Set<string>();

/** Throws if a check also fails without a mutant. */
async function verifyCheck(
  sandbox: MutantSandbox,
  check: Check,
  cpuSeconds: number,
): Promise<void> {
  const { name, program, args, cpuSecondsMax } = check;
  if (verifiedChecks.has(name)) return;
  const [target, , ...models] = args;
  // Run random simulations for as long as it took to detect the mutant.
  const checkArgs = target === undefined ? [] : [target, String(Math.ceil(cpuSeconds)), ...models];
  const { hasPassed, output } = await sandbox.run(program, checkArgs, cpuSecondsMax);
  if (!hasPassed) throw new Error(`${name} fails without a mutant:\n${output}`);
  if (target === undefined) verifiedChecks.add(name);
}

async function testMutant(sandbox: MutantSandbox, mutant: Mutant): Promise<MutantResult> {
  let cpuSeconds = 0;
  for (const check of checksFor(mutant)) {
    const remove = injectMutant(sandbox.home, mutant);
    sandbox.shouldRebuildAddon ||= isNative(mutant);
    const run = await sandbox.run(check.program, check.args, check.cpuSecondsMax);
    remove();
    cpuSeconds += run.cpuSeconds;
    if (run.output.includes('SyntaxError')) throw new Error(`${mutant.id} cannot be compiled`);
    if (run.hasPassed) continue;
    await verifyCheck(sandbox, check, run.cpuSeconds);
    return { mutant, detectedBy: check, cpuSeconds };
  }
  return { mutant, detectedBy: undefined, cpuSeconds };
}

/** A test that does not exist would fail, and so seem to detect its mutant. */
function findMissingTest(mutant: Mutant): string | undefined {
  const missing = checksFor(mutant).find(({ program }) => !existsSync(join(root, 'out', program)));
  return missing && `${mutant.id} does not fit: there is no test ${missing.name}`;
}

const misfits = allMutants.flatMap(
  (mutant) => findMisfit(root, mutant) ?? findMissingTest(mutant) ?? [],
);
if (misfits.length > 0) {
  console.error(misfits.join('\n'));
  process.exit(1);
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { sample: { type: 'string' }, seed: { type: 'string' }, jobs: { type: 'string' } },
});
const unknown = positionals.filter((id) => !allMutants.some((mutant) => mutant.id === id));
if (unknown.length > 0) throw new Error(`there is no mutant ${unknown.join(', ')}`);
const named = allMutants.filter(({ id }) => positionals.length === 0 || positionals.includes(id));
const random = new SeededRandom(BigInt(values.seed ?? Date.now()), 'mutants');
const selected =
  values.sample === undefined ? named : drawSample(named, Number(values.sample), random);

const results: MutantResult[] = [];
const sandboxes = new Set<MutantSandbox>();
process.on('exit', () => {
  for (const sandbox of sandboxes) sandbox.close();
});
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => process.exit(130));
const worker = async (): Promise<void> => {
  const sandbox = new MutantSandbox();
  sandboxes.add(sandbox);
  for (let mutant = selected.shift(); mutant !== undefined; mutant = selected.shift()) {
    const result = await testMutant(sandbox, mutant);
    results.push(result);
    console.log(
      `| ${mutant.id} | ${mutant.bug} | ${result.detectedBy?.name ?? '**not detected**'} | ${result.cpuSeconds.toFixed(1)} |`,
    );
  }
};
const jobs = Math.min(Number(values.jobs ?? availableParallelism()), selected.length);
console.log('| | mutant | detected by | CPU-seconds |\n|---|---|---|---|');
await Promise.all(Array.from({ length: jobs }, worker));

const survivors = results
  .filter(({ detectedBy }) => detectedBy === undefined)
  .map(({ mutant }) => mutant.id);
const seconds = results.map(({ cpuSeconds }) => cpuSeconds).sort((a, b) => a - b);
const median = seconds[Math.floor(seconds.length / 2)] ?? 0;
console.log(
  `\n${results.length - survivors.length} of ${results.length} detected, half of them within ${median.toFixed(1)} CPU-seconds`,
);
if (survivors.length > 0) console.log(`No test detects ${survivors.join(', ')}.`);
process.exitCode = survivors.length === 0 ? 0 : 1;
