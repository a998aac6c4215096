/** `verbatim server rdma …`: lists and tests the RDMA devices that the provider `verbs` can use. */
import { exitCodes } from '../../base/failure.ts';
import { machine } from '../../base/limits/machine.ts';
import { checkNicTransfers, type NicReport, probeNic } from '../../rdma-binding/nic.ts';
import {
  findNicProblems,
  mebibytes,
  type NicPort,
  pinnedPerPeerBytes,
  requireNicPorts,
  toHost,
} from '../machine/nics.ts';
import { defineCommand, printTable } from '../terminal/output.ts';

const devices = defineCommand(
  'devices',
  'list the ports of all RDMA devices',
  'verbatim server rdma devices',
).action(() => {
  printTable(
    requireNicPorts().map((port) => ({ ...port, addresses: port.addresses.join(' ') || 'none' })),
  );
});

function printCapabilities(report: NicReport): void {
  const { queuePairsMax, memoryRegionsMax, hasMemoryWindows, registrationCosts } = report;
  console.log(
    `  supports ${queuePairsMax} queue pairs, ${memoryRegionsMax} memory regions, ${hasMemoryWindows ? 'and' : 'no'} memory windows of type 2 (not required)`,
  );
  const times = registrationCosts.map(
    ({ bytes, microseconds }) => `${bytes / 1024} KiB ${Math.round(microseconds)} µs`,
  );
  console.log(`  memory registration: ${times.join(', ')}`);
}

/** Moves data through each address of the active ports. Returns the problems. */
async function moveData(ports: readonly NicPort[]): Promise<string[]> {
  const problems: string[] = [];
  for (const { kind, addresses } of ports.filter(({ state }) => state === 'active')) {
    for (const address of addresses) {
      const result = await checkNicTransfers(toHost(address));
      if (result.kind === 'failed') {
        problems.push(`No data can be moved at ${address}: ${result.reason}.`);
        continue;
      }
      const { messages, writtenBytes, readBytes } = result;
      console.log(
        `  ${kind} at ${address}: sent ${messages} messages, wrote ${mebibytes(writtenBytes)} and read ${mebibytes(readBytes)} over a connection to itself`,
      );
    }
  }
  return problems;
}

/** Returns true if orderers can use the device. */
async function checkDevice(device: string, ports: readonly NicPort[]): Promise<boolean> {
  console.log(device);
  const report = probeNic(device);
  if (typeof report !== 'string') printCapabilities(report);
  const problems = findNicProblems(ports, report, machine.lockableBytes);
  if (problems.length === 0) {
    console.log(
      `  uses a queue pair, a protection domain and up to ${mebibytes(pinnedPerPeerBytes)} of pinned memory for each other orderer`,
    );
    problems.push(...(await moveData(ports)));
  }
  for (const problem of problems) console.log(`  ${problem}`);
  console.log(problems.length === 0 ? '  ready' : '  not ready');
  return problems.length === 0;
}

const check = defineCommand(
  'check',
  'test each device: send, write and read data through it, and show any problems',
  'verbatim server rdma check',
).action(async () => {
  const ports = requireNicPorts();
  for (const device of new Set(ports.map(({ card }) => card))) {
    const devicePorts = ports.filter(({ card }) => card === device);
    if (!(await checkDevice(device, devicePorts))) process.exitCode = exitCodes.failed;
  }
});

export const commands = [
  defineCommand('rdma', 'list and test the RDMA devices of this machine')
    .addCommand(devices)
    .addCommand(check),
];
