/**
 * `verbatim bench --fabric`: measures orderers as the peers and gateways of Hyperledger Fabric use
 * them, and compares them with those of another executable.
 */

import { rm } from 'node:fs/promises';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { type FabricNetwork, ordererPort, ordererTlsRoot } from '../../cli/fabric/home.ts';
import { printJson, printTable } from '../../cli/terminal/output.ts';
import { clearProgress, showProgress } from '../harness/progress.ts';
import { createTemporaryHome, type TemporaryHome } from '../harness/temporary-home.ts';
import { describeMachine } from '../harness/usage.ts';
import type { RunTiming } from '../runs.ts';
import { type IdleFigures, measureIdleChannels } from './idle-channels.ts';
import { LoadClient } from './load-client.ts';
import type { LoadFigures } from './load-process.ts';
import { type LoadKind, loadKinds } from './loads.ts';
import { clientIdentity, createNetwork, readConfigBlock } from './network.ts';
import { type OrdererProgram, Orderers, otherProgram, ownProgram } from './orderers.ts';
import { createOrdererReport, type FabricReport, type Round, reportRows } from './report.ts';

export type FabricBenchOptions = {
  /** Size of one envelope in bytes. */
  readonly size: number;
  readonly duration: number;
  readonly warmup: number;
  readonly compare?: string;
  readonly rounds: number;
  readonly keep?: true;
  readonly json?: true;
};

/** Transactions to sign in advance, for each second of all loads together. */
const presignedPerSecond = 8_000;

export async function benchFabric(options: FabricBenchOptions): Promise<void> {
  const { compare, json, keep = false, rounds, size } = options;
  const programs = [ownProgram, ...(compare === undefined ? [] : [otherProgram(compare)])];
  const conditions = { machine: describeMachine(), load: loadavg()[0] ?? 0 };
  const temporaryHome = await createTemporaryHome(keep);
  const { home, cleanUp } = temporaryHome;
  try {
    const timing = { warmupSeconds: options.warmup, seconds: options.duration };
    const measured = await measureInTurns(
      await createNetwork(home),
      programs,
      timing,
      options,
      temporaryHome,
    );
    const results = programs.map(({ name }, index) => createOrdererReport(name, measured[index]!));
    const report: FabricReport = { ...conditions, envelopeBytes: size, rounds, results };
    clearProgress();
    if (json) printJson(report);
    else {
      console.log(`${report.machine}, load average ${report.load} before the start`);
      printTable(reportRows(report));
    }
  } finally {
    clearProgress();
    await cleanUp();
  }
  if (keep) console.error(`The certificates, ledgers and logs are in ${home}.`);
}

/** All rounds of each program. */
async function measureInTurns(
  network: FabricNetwork,
  programs: readonly OrdererProgram[],
  timing: RunTiming,
  { size, rounds, keep }: FabricBenchOptions,
  temporaryHome: TemporaryHome,
): Promise<Round[][]> {
  const presignedCount = presignedPerSecond * (timing.warmupSeconds + timing.seconds);
  showProgress(`Signing ${presignedCount.toLocaleString('en')} envelopes …`);
  const load = await LoadClient.open({
    ...timing,
    ...clientIdentity(network),
    channel: network.channel,
    size,
    presignedCount,
    ports: network.orderers.map((id) => ordererPort(network, id)),
    tlsRootFile: ordererTlsRoot(network.home),
  });
  const measured: Round[][] = programs.map(() => []);
  /** Measured in the first round only: they change little, and take minutes. */
  const idleChannels: IdleFigures[] = [];
  for (let round = 1; round <= rounds; round++) {
    for (const [index, program] of programs.entries()) {
      const folder = join(network.home, 'rounds', `${round}-${index + 1}`);
      const figures = await measureRound(
        network,
        program,
        folder,
        load,
        timing,
        temporaryHome,
        idleChannels[index],
      );
      idleChannels[index] ??= figures.idleChannel;
      measured[index]!.push(figures);
      if (!keep) await rm(folder, { recursive: true });
    }
  }
  load.close();
  return measured;
}

/** Starts orderers for the loads, and then others for the idle channels unless these are known. */
async function measureRound(
  network: FabricNetwork,
  program: OrdererProgram,
  folder: string,
  load: LoadClient,
  timing: RunTiming,
  temporaryHome: TemporaryHome,
  knownIdleChannel: IdleFigures | undefined,
): Promise<Round> {
  const configBlock = readConfigBlock(network);
  const withOrderers = async <T>(name: string, use: (orderers: Orderers) => Promise<T>) => {
    showProgress(`${program.name}: starting orderers …`);
    const orderers = Orderers.start(network, program, join(folder, name), temporaryHome);
    try {
      await orderers.join(network.channel, configBlock);
      return await use(orderers);
    } finally {
      await orderers.stop();
    }
  };
  const loads = await withOrderers('loads', async (orderers) => {
    const figures: Partial<Record<LoadKind, LoadFigures>> = {};
    for (const kind of loadKinds) {
      showProgress(`${program.name}: measuring load "${kind}" …`);
      const isNewChain = kind === loadKinds[0];
      figures[kind] = await load.measure({ kind, pids: orderers.pids, isNewChain });
    }
    return figures as Record<LoadKind, LoadFigures>;
  });
  if (knownIdleChannel !== undefined) return { ...loads, idleChannel: knownIdleChannel };
  const idleChannel = await withOrderers('idle', (orderers) => {
    showProgress(`${program.name}: measuring idle channels …`);
    return measureIdleChannels(orderers, configBlock, timing);
  });
  return { ...loads, idleChannel };
}
