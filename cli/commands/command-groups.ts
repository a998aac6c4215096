/**
 * Maps each command to its file. A file is loaded only for its commands, or for the general help.
 */
import type { CommandUnknownOpts } from 'commander';

type Group = () => Promise<{ readonly commands: readonly CommandUnknownOpts[] }>;
export type CommandGroups = Readonly<Record<string, Group>>;

const backup: Group = () => import('./backup.ts');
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
  status: () => import('./status.ts'),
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
  scrub: () => import('./scrub.ts'),
  backup,
  restore: backup,
  seed: orderer,
  probe: orderer,
  host: () => import('./host.ts'),
  counter: () => import('./counter.ts'),
  coordination: () => import('./coordination.ts'),
  fabric: () => import('./fabric.ts'),
  rdma: () => import('./rdma.ts'),
};

/**
 * Entries of the help that contain other commands. Each of those also works without the name of its entry, as in the
 * versions up to 0.5.
 */
export const families: Readonly<Record<string, { about: string; names: readonly string[] }>> = {
  consortium: {
    about: 'found or change a network with other organisations, and run your orderer in it',
    names: ['card', 'propose', 'approve', 'apply', 'join', 'rekey', 'move', 'stop', 'restart'],
  },
  server: {
    about: 'run, back up and check one orderer',
    names: ['start', 'backup', 'restore', 'scrub', 'seed', 'probe', 'counter', 'rdma', 'host'],
  },
};

/** The entries of the help, by who uses them. */
export const headings: Readonly<Record<string, readonly string[]>> = {
  'For applications:': ['submit', 'sign', 'keygen', 'sidecar'],
  'For readers and auditors:': ['get', 'tail', 'verify'],
  'For operators:': ['status', 'network', 'consortium', 'server', 'bench'],
  'For the users of other systems:': ['fabric', 'coordination'],
};
