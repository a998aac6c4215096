/**
 * The file descriptors that clients may take. The rest is for the ledgers and the other orderers: a
 * channel that cannot open a file of its ledger fails.
 */
import { readdirSync, readFileSync, statSync } from 'node:fs';

/** The limit of this process; infinite on a system that does not show it. */
export const descriptorsMax: number = readLimit();

const countIntervalMs = 100;
let lastCount = { atMs: Number.NEGATIVE_INFINITY, others: 0 };

/**
 * Half of what the rest of the process leaves free. That rest is counted, because it grows with each
 * channel. `clientDescriptors`: what clients have now.
 */
export function descriptorsForClients(clientDescriptors: number): number {
  if (descriptorsMax === Number.POSITIVE_INFINITY) return descriptorsMax;
  const nowMs = performance.now();
  if (nowMs - lastCount.atMs >= countIntervalMs)
    lastCount = { atMs: nowMs, others: Math.max(0, countOpen() - clientDescriptors) };
  return Math.floor((descriptorsMax - lastCount.others) / 2);
}

function readLimit(): number {
  try {
    const limits = readFileSync('/proc/self/limits', 'utf8');
    return Number(/^Max open files +(\d+)/m.exec(limits)?.[1] ?? Number.POSITIVE_INFINITY);
  } catch {
    return Number.POSITIVE_INFINITY;
  }
}

function countOpen(): number {
  try {
    // From Linux 6.2 on, the size of the folder is the number of its entries.
    return statSync('/proc/self/fd').size || readdirSync('/proc/self/fd').length;
  } catch {
    // No descriptor was left to read the folder.
    return descriptorsMax;
  }
}
