/** The two-phase protocol of the fault models `hybrid` and `crash` in the simulator. */
import { twoPhase } from '../../../orderer/consensus/two-phase/two-phase.ts';
import { twoPhaseFrameKinds } from '../../../orderer/consensus/two-phase/wire/codec.ts';
import type { SimulatedProtocol } from '../simulated-protocol.ts';
import { attacks } from './attacks.ts';
import { twoPhaseForger } from './forger.ts';
import { TwoPhaseVoteChecker } from './vote-checker.ts';

export const simulatedTwoPhase: SimulatedProtocol = {
  protocol: twoPhase,
  createVoteChecker: (context) => new TwoPhaseVoteChecker(context),
  attacks,
  forger: twoPhaseForger,
  frameKinds: twoPhaseFrameKinds,
  otherKinds: ['proposal', 'report'],
  frameEvents: new Map([
    [twoPhaseFrameKinds.link, 'proposal fetched'],
    [twoPhaseFrameKinds.proof, 'decision sent'],
  ]),
};
