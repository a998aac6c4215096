/**
 * RDMA NICs: the limits of one and a test of it, for `verbatim server rdma check`, and the counters of all
 * ports, for alarms.
 */

import { randomInt } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { loadAddon } from './addon.ts';
import { checkTransfers, type TransferResult } from './transfer-check.ts';

export type NicReport = {
  readonly queuePairsMax: number;
  readonly memoryRegionsMax: number;
  /** True if the NIC supports memory windows that bind a key to one connection (type 2B). */
  readonly hasMemoryWindows: boolean;
  /** Time that it takes to register memory of each size. */
  readonly registrationCosts: readonly { readonly bytes: number; readonly microseconds: number }[];
};

/** Returns a sentence with the reason if the NIC cannot be used. */
export function probeNic(name: string): NicReport | string {
  try {
    const addon = loadAddon() as {
      probeNic(name: string): NicReport;
    };
    return addon.probeNic(name);
  } catch (error) {
    return (error as Error).message;
  }
}

/** Moves data through the NIC with this host address, at a port that no orderer uses. */
export async function checkNicTransfers(
  host: string,
): Promise<Exclude<TransferResult, { kind: 'addressInUse' }>> {
  for (let attempt = 0; attempt < 20; attempt += 1) {
    const result = await checkTransfers('verbs', `${host}:${randomInt(49_152, 65_536)}`);
    if (result.kind !== 'addressInUse') return result;
  }
  return { kind: 'failed', reason: 'listening failed: no free port was found' };
}

export type PortCounters = Readonly<Record<string, number>>;

/**
 * Values of the named counters by `nic/port`, without those that a port lacks. Empty on a machine
 * without NICs.
 */
export async function readPortCounters(
  counterNames: readonly string[],
  folder = '/sys/class/infiniband',
): Promise<Map<string, PortCounters>> {
  const listFolder = (...path: string[]): Promise<string[]> =>
    readdir(join(...path)).catch(() => []);
  const portCounters = new Map<string, PortCounters>();
  for (const nic of await listFolder(folder)) {
    for (const port of await listFolder(folder, nic, 'ports')) {
      const counters: Record<string, number> = {};
      for (const kind of ['counters', 'hw_counters']) {
        for (const name of counterNames) {
          const file = join(folder, nic, 'ports', port, kind, name);
          const text = await readFile(file, 'utf8').catch(() => undefined);
          if (text !== undefined) counters[name] = Number(text);
        }
      }
      portCounters.set(`${nic}/${port}`, counters);
    }
  }
  return portCounters;
}
