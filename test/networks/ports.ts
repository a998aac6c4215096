/**
 * Gives each network of a test ports of its own. A port that is merely free would not do: while its orderer is stopped,
 * a test in another process could take it.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { findPortConflict } from '../../cli/machine/addresses.ts';
import { acquireLock } from '../../cli/machine/processes.ts';

/** A test, or whatever else can call a function when it ends. */
export type Owner = { teardown(close: () => unknown): void };

const usualOrderersMax = 16;
/** An orderer's ports lie this far above its first one, and the last is left to the test. */
const offsets = [0, 100, 200, 300, 400];

/**
 * All lie above the ports that `findFreeBasePort` returns, and above those that Linux gives to outgoing connections.
 * Every other thousand is left out, because orderers on several hosts also listen 1,000 below their base port.
 */
const basePorts = [62_000, 62_500, 64_000, 64_500].flatMap((first) =>
  Array.from({ length: 6 }, (_, index) => first + index * usualOrderersMax),
);

/** The one range for networks with more orderers. */
const largeBasePort = 65_000;

const portsFrom = (basePort: number): number[] =>
  offsets.flatMap((offset) =>
    Array.from({ length: usualOrderersMax }, (_, at) => basePort + offset + at),
  );

/** The ranges are taken in turn, so that a late client of one network rarely reaches the next. */
let turn = process.pid;

/**
 * Returns a base port for orderers of REST or Fabric. No other test gets these ports until the owner or this
 * process has ended. Waits while all ranges are taken.
 */
export async function reserveBasePort(owner?: Owner, orderers = 4): Promise<number> {
  for (; ; await sleep(10)) {
    const basePort =
      orderers > usualOrderersMax ? largeBasePort : basePorts[turn++ % basePorts.length]!;
    const release = await acquireLock(`test ports ${basePort}`);
    if (release === undefined) continue;
    // Another program may listen there, such as an orderer that has outlived its test.
    if (await findPortConflict({ basePort, ports: portsFrom }, 1, false)) {
      release();
      continue;
    }
    owner?.teardown(() => void release());
    return basePort;
  }
}

/** An owner for programs that are no tests. `close` calls the teardowns in reverse order, as a test does. */
export function createOwner(): Owner & { close(): Promise<void> } {
  const teardowns: (() => unknown)[] = [];
  return {
    teardown: (close) => void teardowns.push(close),
    async close() {
      while (teardowns.length > 0) await teardowns.pop()!();
    },
  };
}
