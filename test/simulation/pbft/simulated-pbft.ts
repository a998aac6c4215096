/** PBFT in the simulator. */
import { pbft } from '../../../orderer/consensus/pbft/pbft.ts';
import { pbftFrameKinds } from '../../../orderer/consensus/pbft/wire/codec.ts';
import type { SimulatedProtocol } from '../simulated-protocol.ts';
import { attacks } from './attacks.ts';
import { pbftForger } from './forger.ts';
import { PbftVoteChecker } from './vote-checker.ts';

export const simulatedPbft: SimulatedProtocol = {
  protocol: pbft,
  createVoteChecker: (context) => new PbftVoteChecker(context),
  attacks,
  forger: pbftForger,
  frameKinds: pbftFrameKinds,
  otherKinds: ['pre-prepare', 'prepare', 'commit'],
  frameEvents: new Map([
    [pbftFrameKinds.viewChange, 'view-change sent'],
    [pbftFrameKinds.newView, 'new-view sent'],
    [pbftFrameKinds.proposalResponse, 'proposal fetched'],
    [pbftFrameKinds.decided, 'decision sent'],
  ]),
};
