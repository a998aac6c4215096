/**
 * The file descriptors that clients may take. The rest is for the ledgers and the other orderers: a
 * channel that cannot open a file of its ledger fails.
 */
import { readdirSync, statSync } from 'node:fs';
import { attempt } from '../attempt.ts';
import { machine } from './machine.ts';

/** The limit of this process; infinite on a system that does not show it. */
export const descriptorsMax = machine.descriptors;

/** Descriptors that stay free for the files of the ledgers, whatever connects. */
const reserve = Math.min(256, descriptorsMax / 8);
const countIntervalMs = 100;
let others = { countedAtMs: Number.NEGATIVE_INFINITY, count: 0 };
let spare = { countedAtMs: Number.NEGATIVE_INFINITY, count: 0 };

/**
 * Half of what the rest of the process leaves free. That rest is counted, because it grows with each
 * channel. `clientDescriptors`: what clients have now.
 */
export function descriptorsForClients(clientDescriptors: number): number {
  if (descriptorsMax === Number.POSITIVE_INFINITY) return descriptorsMax;
  const nowMs = performance.now();
  if (nowMs - others.countedAtMs >= countIntervalMs)
    others = { countedAtMs: nowMs, count: Math.max(0, countOpenDescriptors() - clientDescriptors) };
  return Math.floor((descriptorsMax - others.count) / 2);
}

/**
 * Call before descriptors are opened for a connection that no connection limit counts. False if they
 * would come from the reserve of the ledgers.
 */
export function takeSpareDescriptors(count: number): boolean {
  if (descriptorsMax === Number.POSITIVE_INFINITY) return true;
  const nowMs = performance.now();
  if (nowMs - spare.countedAtMs >= countIntervalMs)
    spare = { countedAtMs: nowMs, count: descriptorsMax - reserve - countOpenDescriptors() };
  if (spare.count < count) return false;
  spare.count -= count;
  return true;
}

/** Returns the limit if no descriptor is left to read the folder that lists them. */
export function countOpenDescriptors(): number {
  const folder = '/proc/self/fd';
  // From Linux 6.2 on, the size of the folder is the number of its entries.
  return attempt(() => statSync(folder).size || readdirSync(folder).length) ?? descriptorsMax;
}
