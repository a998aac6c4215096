/** The protocols that Twins tests run. */
import { initialState } from '../../orderer/consensus/pbft/initial-state.ts';
import type { Message, ViewChange } from '../../orderer/consensus/pbft/message.ts';
import { pbft } from '../../orderer/consensus/pbft/pbft.ts';
import type { Replica } from '../../orderer/consensus/pbft/state.ts';
import type { Digest, Proposal } from '../../orderer/consensus/types.ts';
import type { TwinsProtocol } from './cluster.ts';

const names = new Map<string, Digest>();

const digests = {
  /** Text, so that equal proposals of different processes have equal digests. */
  proposal: ({ sequence, references }: Proposal): Digest =>
    `${sequence} ${references.map(({ digest }) => digest).join(' ') || 'null'}`,
  viewChange(message: ViewChange): Digest {
    const text = JSON.stringify(message);
    const name = names.get(text) ?? `v${names.size}`;
    names.set(text, name);
    return name;
  },
};

const orderMessages: readonly Message['kind'][] = ['pre-prepare', 'prepare', 'commit', 'decided'];
/** More than any timeout. */
const pastTimeoutTicks = 1e9;

export const twinsPbft: TwinsProtocol<Replica, Message> = {
  step: pbft.step,
  status: pbft.status,
  initialState: (config, certificate) => initialState({ ...config, digests }, { certificate }),
  sign: (message, signer) => ({ ...message, proof: `${signer}` }),
  isOrderMessage: ({ kind }) => orderMessages.includes(kind),
  fastVoteOf: (message) => (message.kind === 'prepare' ? message : undefined),
  expireTimers({ timers }) {
    timers.noProgress = pastTimeoutTicks;
    timers.viewChange = pastTimeoutTicks;
  },
};

export const protocols: Readonly<Record<string, TwinsProtocol>> = { pbft: twinsPbft };
