/**
 * Runs one scenario on a disk of its own, cuts the power at random moments, and starts the network
 * again from each state that the disk was left in. `main.ts` starts this program.
 *
 * run.js FOLDER FILE-SYSTEM SCENARIO SEED CUTS FAULT-MODEL ORDERERS
 *
 * It exits with 0 if nothing was lost.
 */

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pidFileIn } from '../../cli/machine/launch.ts';
import { signalProcess } from '../../cli/machine/processes.ts';
import { findNetwork, genesisFile, type Network, openNetwork } from '../../cli/network/home.ts';
import { type FaultModelName, faultModelOf } from '../../ledger/fault-model.ts';
import { Random } from '../consensus/core-simulation/random.ts';
import { verbatim } from '../networks/command-line.ts';
import { reserveBasePort } from '../networks/ports.ts';
import { checkReported, type ReportedTransaction } from './reported-transactions.ts';
import { type Site, scenarios } from './scenarios.ts';
import { restoreSnapshots } from './snapshots.ts';
import { type FileSystem, VirtualDisk } from './virtual-disk.ts';

/** Longest time between two cuts. */
const pauseMsMax = 200;

type Cut = {
  readonly image: string;
  /** Number of transactions that were reported before. */
  readonly reportedCount: number;
  /** Block 0 of the network, if that was reported as ready before. */
  readonly genesis: Buffer | undefined;
};

const [folder = '', fileSystem, name = '', seed, cutCount, faultModel, orderers] =
  process.argv.slice(2);
const scenario = scenarios[name]!;
const random = new Random(Number(seed));
const disk = new VirtualDisk(folder, fileSystem as FileSystem);
const reported: ReportedTransaction[] = [];
const environment = {
  VERBATIM_HOME: join(disk.path, 'home'),
  VERBATIM_BASE_PORT: String(await reserveBasePort()),
  ...scenario.environment,
};

let genesis: Buffer | undefined;

const site: Site = {
  home: environment.VERBATIM_HOME,
  faultModel: faultModelOf(faultModel as FaultModelName, Number(orderers)),
  ids: Array.from({ length: Number(orderers) }, (_, i) => i + 1),
  reported,
  async run(args) {
    const { code, stdout, stderr } = await verbatim(args.split(' '), environment);
    if (code !== 0) throw new Error(`verbatim ${args}: ${stderr}`);
    return stdout;
  },
  async network(args) {
    const isNew = findNetwork(site.home) === undefined;
    const flags = isNew ? ` --orderers ${orderers} --fault-model ${faultModel}` : '';
    await site.run(`network ${args}${flags}`);
    genesis = readFileSync(genesisFile(site.home));
  },
  async cutPower() {
    await restore(cutPower());
  },
};

function cutPower(): Cut {
  return { reportedCount: reported.length, genesis, image: disk.cutPower() };
}

/** Ends all orderers and counters, and continues with the disk as the power cut left it. */
async function restore({ image, reportedCount }: Cut): Promise<void> {
  await killAll(findNetwork(site.home));
  disk.mount(image);
  reported.length = reportedCount;
}

async function killAll(network: Network | undefined): Promise<void> {
  const folders = network === undefined ? [] : readdirSync(network.home);
  const pidFiles = folders
    .filter((name) => /^(orderer|counter)\d+$/.test(name))
    .map((name) => pidFileIn(join(site.home, name)));
  // The process is there until the last of its threads has ended.
  while (pidFiles.filter((file) => signalProcess(file, 'SIGKILL')).length > 0) await sleep(10);
}

/** Cuts the power again and again until the scenario ends. */
async function runWithCuts(): Promise<Cut[]> {
  const cuts: Cut[] = [];
  let isRunning = true;
  const running = scenario.run(site).finally(() => {
    isRunning = false;
  });
  running.catch(() => {}); // awaited below
  while (isRunning) {
    await sleep(random.below(pauseMsMax));
    cuts.push(cutPower());
  }
  await running;
  return cuts;
}

/** Restores orderers from snapshots of different moments, again and again. */
async function checkSnapshots(cuts: readonly Cut[]): Promise<void> {
  const last = cuts.at(-1)!;
  const expected = reported.slice(0, last.reportedCount);
  const images = cuts.map(({ image }) => image);
  for (let round = 0; round < Number(cutCount); round++) {
    reported.splice(0, reported.length, ...expected);
    // The disk changes, and the image is needed again.
    await restore({ ...last, image: disk.copy(last.image) });
    const title = `snapshots, round ${round + 1}`;
    await report(title, async () => {
      const kept = await restoreSnapshots(site, disk, images, round, random);
      await checkReported(openNetwork(site.home), kept);
    });
  }
}

/** The last cut, and random other ones. */
function chooseCuts(cuts: Cut[], count: number): Cut[] {
  const chosen = cuts.splice(-1);
  while (chosen.length < count && cuts.length > 0)
    chosen.push(...cuts.splice(random.below(cuts.length), 1));
  for (const { image } of cuts) disk.remove(image);
  return chosen;
}

async function checkCut(cut: Cut, expected: readonly ReportedTransaction[]): Promise<void> {
  const { isRepeatedIfNamed } = scenario;
  const command = scenario.command?.(site);
  await restore(cut);
  let isNamed = false;
  await site.network('up').catch((error) => {
    // Not all orderers run. The message names the command that was interrupted.
    isNamed = error.message.includes(`\`verbatim network ${command}\``);
    if (!isNamed) throw error;
  });
  if (cut.genesis?.equals(readFileSync(genesisFile(site.home))) === false)
    throw new Error('this is another network');
  if (!isNamed) await checkReported(openNetwork(site.home), expected);
  if (command === undefined || (isRepeatedIfNamed && !isNamed)) return;
  await site.network(command);
  await site.network('up');
  await checkReported(openNetwork(site.home), expected);
}

/** Prints whether `check` has passed. */
async function report(title: string, check: () => Promise<void>): Promise<void> {
  try {
    await check();
    console.log(`ok      ${title}`);
  } catch (error) {
    failures++;
    console.log(`FAILED  ${title}: ${(error as Error).message}`);
  }
}

let failures = 0;
const finish = await scenario.prepare?.(site);
const cuts = await runWithCuts();
await finish?.();
const all = [...reported];
if (scenario.restoresOrderers) await checkSnapshots(cuts);
else {
  for (const cut of chooseCuts([...cuts], Number(cutCount))) {
    const moment = `cut ${cuts.indexOf(cut) + 1} of ${cuts.length}`;
    await report(`${moment}, ${cut.reportedCount} transactions reported`, () =>
      checkCut(cut, all.slice(0, cut.reportedCount)),
    );
  }
}
await killAll(findNetwork(site.home));
process.exit(failures === 0 ? 0 : 1);
