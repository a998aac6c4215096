/** The fault models that `--fault-model` selects, and the protocol that the simulator runs in each. */
import { type FaultModelName, faultModelNames } from '../../ledger/fault-model.ts';
import { simulatedPbft } from './pbft/simulated-pbft.ts';
import type { SimulatedProtocol } from './simulated-protocol.ts';
import { simulatedTwoPhase } from './two-phase/simulated-two-phase.ts';

/** `mixed` divides the runs between the fault models. */
export type FaultModelChoice = FaultModelName | 'mixed';
export const faultModelChoices: readonly FaultModelChoice[] = [...faultModelNames, 'mixed'];

export function protocolOf(faultModel: FaultModelName): SimulatedProtocol {
  return faultModel === 'byzantine' ? simulatedPbft : simulatedTwoPhase;
}

/** The Byzantine strategies that orderers must withstand in a fault model, by permanent ID. */
export function attacksOf(faultModel: FaultModelName): SimulatedProtocol['attacks'] {
  return faultModel === 'crash' ? {} : protocolOf(faultModel).attacks;
}

/** Those of them that runs with faults draw from. */
export function drawnAttacksOf(faultModel: FaultModelName): SimulatedProtocol['attacks'] {
  const plans = Object.entries(attacksOf(faultModel));
  return Object.fromEntries(plans.filter(([, { onlySlows }]) => onlySlows !== true));
}

export function parseFaultModelChoice(text: string): FaultModelChoice {
  const choice = faultModelChoices.find((candidate) => candidate === text);
  if (choice === undefined)
    throw new RangeError(`--fault-model must be one of ${faultModelChoices.join(', ')}`);
  return choice;
}
