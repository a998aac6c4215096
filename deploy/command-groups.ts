/**
 * Maps each command to its file. A file is loaded only for its commands, or for the general help.
 */
import type { Command } from 'commander';

type Group = () => Promise<{ readonly commands: readonly Command[] }>;

const backup: Group = () => import('../cli/commands/backup.ts');
const container: Group = () => import('../cli/commands/container.ts');
const orderer: Group = () => import('../cli/commands/orderer.ts');
const read: Group = () => import('../cli/commands/read.ts');
const write: Group = () => import('../cli/commands/write.ts');

export const commandGroups: Readonly<Record<string, Group>> = {
  network: () => import('../cli/commands/network.ts'),
  submit: write,
  sign: write,
  keygen: write,
  get: read,
  tail: read,
  status: read,
  verify: () => import('../cli/commands/verify.ts'),
  start: orderer,
  scrub: orderer,
  backup,
  restore: backup,
  seed: container,
  probe: container,
  coordination: () => import('../cli/commands/coordination.ts'),
  fabric: () => import('../cli/commands/fabric.ts'),
  rdma: () => import('../cli/commands/rdma.ts'),
  bench: () => import('../bench/bench.ts'),
};
