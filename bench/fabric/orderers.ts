/** Starts and stops the orderers of a bench: ours, or those of another executable `orderer`. */
import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  adminAddress,
  administratorFolder,
  type FabricNetwork,
  ordererFolder,
} from '../../cli/fabric/home.ts';
import { ordererProgram } from '../../cli/fabric/orderers.ts';
import { ParticipationClient, readAdminTls } from '../../cli/fabric/participation.ts';
import { nodeOptions, pidFileIn, stopTimeoutMs } from '../../cli/machine/launch.ts';
import { stopProcess } from '../../cli/machine/processes.ts';
import { exitCodes, Failure } from '../../cli/terminal/failure.ts';
import {
  environmentWithout,
  findExecutable,
  launchExecutable,
  requirePid,
} from '../harness/servers.ts';
import type { TemporaryHome } from '../harness/temporary-home.ts';

/** An executable that reads `orderer.yaml` and the `ORDERER_*` variables. */
export type OrdererProgram = { readonly name: string; readonly command: readonly string[] };

export const ownProgram: OrdererProgram = {
  name: 'verbatim',
  command: [process.execPath, ...nodeOptions, ordererProgram, 'start'],
};

/** Throws a Failure unless `path` is an executable file. */
export function otherProgram(path: string): OrdererProgram {
  return { name: path, command: [findExecutable('--compare', path)] };
}

const startTimeoutMs = 60_000;
const pollIntervalMs = 50;

export class Orderers {
  readonly #network: FabricNetwork;
  /** Holds a folder for each orderer, with its ledger, log and pid file. */
  readonly #folder: string;

  private constructor(network: FabricNetwork, folder: string) {
    this.#network = network;
    this.#folder = folder;
  }

  /** Starts all orderers with empty ledgers in `folder`, which is new. */
  static start(
    network: FabricNetwork,
    program: OrdererProgram,
    folder: string,
    { addPidFile }: Pick<TemporaryHome, 'addPidFile'>,
  ): Orderers {
    const orderers = new Orderers(network, folder);
    for (const id of network.orderers) {
      addPidFile(pidFileIn(orderers.#folderOf(id)));
      orderers.#launch(program, id);
    }
    return orderers;
  }

  /** Throws a Failure if one has exited. */
  get pids(): number[] {
    return this.#network.orderers.map((id) => requirePid(`Orderer ${id}`, this.#folderOf(id)));
  }

  /** Resolves when all orderers take part in the channel. */
  async join(channel: string, configBlock: Uint8Array): Promise<void> {
    const tls = readAdminTls(join(administratorFolder(this.#network.home), 'tls'));
    const deadline = performance.now() + startTimeoutMs;
    const joinOne = async (id: number): Promise<void> => {
      const client = new ParticipationClient(adminAddress(this.#network, id), tls);
      for (;;) {
        try {
          const info = (await client.find(channel)) ?? (await client.join(configBlock));
          if (info.status === 'active') return;
        } catch (error) {
          // It listens soon after its start.
          const isStarting = error instanceof Failure && error.exitCode === exitCodes.unreachable;
          if (!isStarting) throw error;
        }
        if (this.pids.length > 0 && performance.now() > deadline)
          throw new Failure('timeout', `Orderer ${id} has not opened channel ${channel}.`);
        await sleep(pollIntervalMs);
      }
    };
    await Promise.all(this.#network.orderers.map(joinOne));
  }

  async stop(): Promise<void> {
    await Promise.all(
      this.#network.orderers.map((id) => stopProcess(pidFileIn(this.#folderOf(id)), stopTimeoutMs)),
    );
  }

  #folderOf(id: number): string {
    return join(this.#folder, `orderer${id}`);
  }

  #launch({ name, command }: OrdererProgram, id: number): void {
    const folder = this.#folderOf(id);
    const settingsFolder = ordererFolder(this.#network.home, id);
    mkdirSync(folder, { recursive: true });
    symlinkSync(join(settingsFolder, 'tls'), join(folder, 'tls'));
    launchExecutable({
      name,
      command,
      // Fabric's orderers keep their write-ahead log in the working folder, and look there for the
      // certificate of the admin server.
      folder,
      environment: {
        ...environmentWithout('ORDERER_'),
        FABRIC_CFG_PATH: settingsFolder,
        ORDERER_FILELEDGER_LOCATION: join(folder, 'ledger'),
      },
    });
  }
}
