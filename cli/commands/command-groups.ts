/**
 * Maps each command to its file. A file is loaded only for its commands, or for the general help.
 */
import type { CommandUnknownOpts } from 'commander';

type Group = () => Promise<{ readonly commands: readonly CommandUnknownOpts[] }>;
export type CommandGroups = Readonly<Record<string, Group>>;

const backup: Group = () => import('./backup.ts');
const container: Group = () => import('./container.ts');
const machine: Group = () => import('./machine.ts');
const orderer: Group = () => import('./orderer.ts');
const proposals: Group = () => import('./proposals.ts');
const read: Group = () => import('./read.ts');
const write: Group = () => import('./write.ts');

export const commandGroups: CommandGroups = {
  network: () => import('./network.ts'),
  submit: write,
  sign: write,
  keygen: write,
  sidecar: () => import('./sidecar.ts'),
  get: read,
  tail: read,
  status: read,
  verify: () => import('./verify.ts'),
  card: machine,
  propose: proposals,
  approve: proposals,
  apply: proposals,
  restart: proposals,
  join: machine,
  rekey: machine,
  move: machine,
  stop: machine,
  start: orderer,
  scrub: orderer,
  backup,
  restore: backup,
  seed: container,
  probe: container,
  host: () => import('./host.ts'),
  counter: () => import('./counter.ts'),
  coordination: () => import('./coordination.ts'),
  fabric: () => import('./fabric.ts'),
  rdma: () => import('./rdma.ts'),
};
