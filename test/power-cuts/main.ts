/**
 * `npm run power-cuts`: cuts the power of a network of orderers on real file systems. `npm run
 * power-cuts -- --help` lists the options.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command, Option } from 'commander';
import { integerParser } from '../../cli/terminal/output.ts';
import { type FaultModelName, faultModelNames } from '../../ledger/fault-model.ts';
import { scenarios } from './scenarios.ts';
import { fileSystems, isolate, skipReason } from './virtual-disk.ts';

type CliOptions = {
  readonly seed: number;
  readonly cuts: number;
  readonly faultModel: FaultModelName;
  readonly orderers?: number;
  readonly fileSystem?: string;
  readonly scenario?: string;
  readonly keep?: true;
};

const program = new Command('npm run power-cuts --')
  .addOption(new Option('--file-system <name>', 'default: all').choices(fileSystems))
  .addOption(new Option('--scenario <name>', 'default: all').choices(Object.keys(scenarios)))
  .addOption(new Option('--fault-model <name>').choices(faultModelNames).default('byzantine'))
  .option('--orderers <n>', 'default: 4, or 3 for hybrid and crash', integerParser(3, 7))
  .option('--cuts <n>', 'number of power cuts in each scenario', integerParser(1, 1000), 5)
  .option('--seed <n>', 'chooses the moments', integerParser(0, 2 ** 32 - 1), 1)
  .option('--keep', 'keep the disks after a failure')
  .action(async (options: CliOptions) => {
    const { seed, cuts, fileSystem, scenario, keep, faultModel } = options;
    const { orderers = faultModel === 'byzantine' ? 4 : 3 } = options;
    const names = (scenario ? [scenario] : Object.keys(scenarios)).filter(
      (name) =>
        scenarios[name]!.isOfEarlierVersion !== true ||
        (faultModel === 'byzantine' && orderers === 4),
    );
    if (names.length === 0)
      program.error(`The scenario ${scenario} has four orderers and the fault model byzantine.`);
    const reason = skipReason();
    if (reason !== false) program.error(reason);
    let failed = 0;
    for (const system of fileSystem ? [fileSystem] : fileSystems) {
      for (const name of names) {
        console.log(`${system}, ${name}`);
        const args = [system, name, seed, cuts, faultModel, orderers].map(String);
        if (!(await runScenario(args, keep === true))) failed++;
      }
    }
    console.log(failed === 0 ? 'Nothing was lost.' : `Scenarios that failed: ${failed}`);
    process.exitCode = failed === 0 ? 0 : 1;
  });

/** Returns false if the scenario failed. */
async function runScenario(options: readonly string[], keep: boolean): Promise<boolean> {
  const folder = mkdtempSync(join(tmpdir(), 'verbatim-'));
  const args = [process.execPath, '--enable-source-maps', join(import.meta.dirname, 'run.js')];
  const [first, ...rest] = [...isolate, ...args, folder, ...options];
  const child = spawn(first!, rest, { stdio: 'inherit', env: { ...process.env, TMPDIR: folder } });
  const [code] = await once(child, 'exit');
  if (code !== 0 && keep)
    console.log(`The disks are images in ${folder}/store, an XFS file system.`);
  else rmSync(folder, { recursive: true, force: true });
  return code === 0;
}

await program.parseAsync();
