/**
 * Bugs that tests inject to prove that the invariant checker finds them. A bug changes only the
 * environment or the input of a channel; the channel itself is the shipped one.
 */

import type { EnvelopeIdTable } from '../../ledger/bulk/bulk.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { Environment } from '../../orderer/reconfiguration/environment.ts';
import type { Receiver } from '../../orderer/transport/transport.ts';

export type InjectedBug = {
  /** Changes the environment in which a channel runs. */
  readonly environment?: (environment: Environment) => Environment;
  /** Wraps the receiver of a channel in the epoch of a config, to change or drop its input. */
  readonly wrapReceiver?: (channel: Receiver, config: ChannelConfig) => Receiver;
};

/** A receiver that passes everything to the channel. Bugs replace single callbacks of it. */
export const forwardAll = (channel: Receiver): Receiver => ({
  onConnection: (peer, up) => channel.onConnection(peer, up),
  onPayload: (peer, record) => channel.onPayload(peer, record),
  onProposal: (peer, bytes) => channel.onProposal(peer, bytes),
  onRegister: (peer, register, bytes) => channel.onRegister(peer, register, bytes),
  onFrame: (peer, kind, bytes) => channel.onFrame(peer, kind, bytes),
  turn: () => channel.turn(),
});

/**
 * The journal reports every record as durable at once, so that votes are sent before their records
 * are on disk.
 */
const earlyVotes: InjectedBug = {
  environment(environment) {
    const { journal } = environment;
    const durable = (done: () => void): void => {
      journal.whenDurable(() => undefined);
      done();
    };
    return { ...environment, journal: Object.create(journal, { whenDurable: { value: durable } }) };
  },
};

/** No envelope is recognised as a duplicate. */
const noDuplicateWindow: InjectedBug = {
  environment: (environment) => ({
    ...environment,
    bulk: { ...environment.bulk, envelopeIdTable: () => emptyEnvelopeIdTable },
  }),
};

const emptyEnvelopeIdTable: EnvelopeIdTable = {
  capacity: 0,
  size: 0,
  has(_envelopeIds, _from, count, found) {
    found.fill(0, 0, count);
    return 0;
  },
  find: () => undefined,
  add: (_envelopeIds, _from, count) => count,
  remove: () => undefined,
};

/**
 * PREPAREs of peers also count as COMMITs, so that blocks are decided and signed one phase too
 * early.
 */
const earlyDecisions: InjectedBug = {
  wrapReceiver: (channel, { settings: { window } }) => ({
    ...forwardAll(channel),
    onRegister(peer, register, bytes) {
      channel.onRegister(peer, register, bytes);
      if (bytes[2] !== 1) return;
      const commit = bytes.slice();
      commit[2] = 2;
      channel.onRegister(peer, register + window, commit);
    },
  }),
};

/**
 * Not a bug of an orderer. The worker pool must survive a run that never ends, and one that ends
 * its process.
 */
const hangs: InjectedBug = {
  environment() {
    for (;;);
  },
};
const exits: InjectedBug = { environment: () => process.exit(3) };

export const injectedBugs = {
  earlyVotes,
  noDuplicateWindow,
  earlyDecisions,
  hangs,
  exits,
} satisfies Readonly<Record<string, InjectedBug>>;
export type InjectedBugName = keyof typeof injectedBugs;
