/**
 * Makes the addresses of a process cheap to translate. Each step of a lone transaction runs after a
 * sleep, and touches hundreds of pages whose translations the processor has forgotten meanwhile. In a
 * virtual machine, looking one up takes up to 24 reads of memory.
 */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { attempt } from '../../base/attempt.ts';
import { nativeSystem } from '../../native/system.ts';

const addressSpace = nativeSystem?.addressSpace;

const hugePageIntervalMs = 5_000;
/** A process that takes less than this share of a core is idle, and gets no further huge pages. */
const busyShareMin = 0.05;

/**
 * V8 proposes a random address for each 256 KiB of its heap, so that each needs page tables of its own.
 * If that address is taken, Linux puts the memory beside the last mapping. So this reserves all addresses
 * that V8 can propose, which shows as 64 TiB of virtual size. The cost is that only the place of the
 * whole heap is random, so that one leaked address helps an attacker to find the rest of it.
 * False if no reservation is attempted on this machine.
 */
export function keepHeapTogether(): boolean {
  return process.arch === 'x64' && addressSpace?.reserveProposedAddresses() === true;
}

/** Turns densely used memory into pages of 2 MiB, and returns how many of these it has then. */
export async function makeHugePages(): Promise<number> {
  // The system call itself ignores that an operator has switched huge pages off.
  const policy = attempt(() => readFileSync('/sys/kernel/mm/transparent_hugepage/enabled', 'utf8'));
  if (policy === undefined || policy.includes('[never]')) return 0;
  return addressSpace?.makeHugePages() ?? 0;
}

async function makeHugePagesWhileBusy(): Promise<never> {
  for (;;) {
    const before = process.cpuUsage();
    await sleep(hugePageIntervalMs, undefined, { ref: false });
    const { user, system } = process.cpuUsage(before);
    if ((user + system) / 1000 >= busyShareMin * hugePageIntervalMs) await makeHugePages();
  }
}

/** Call once, at the start of a process. */
export function arrangeMemory(): void {
  keepHeapTogether();
  void makeHugePagesWhileBusy();
}
