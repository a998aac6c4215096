/**
 * Maps each command to its file. A file is loaded only for its commands, or for the general help.
 */
import type { Command } from 'commander';

type Group = () => Promise<{ readonly commands: readonly Command[] }>;

const backup: Group = () => import('./commands/backup.ts');
const container: Group = () => import('./commands/container.ts');
const orderer: Group = () => import('./commands/orderer.ts');
const read: Group = () => import('./commands/read.ts');
const write: Group = () => import('./commands/write.ts');

export const commandGroups: Readonly<Record<string, Group>> = {
  network: () => import('./commands/network.ts'),
  submit: write,
  sign: write,
  keygen: write,
  get: read,
  tail: read,
  status: read,
  verify: () => import('./commands/verify.ts'),
  start: orderer,
  scrub: orderer,
  backup,
  restore: backup,
  seed: container,
  probe: container,
  coordination: () => import('./commands/coordination.ts'),
  fabric: () => import('./commands/fabric.ts'),
  rdma: () => import('./commands/rdma.ts'),
  bench: () => import('./bench/bench.ts'),
};
