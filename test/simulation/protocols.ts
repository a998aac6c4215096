/** The protocols that `--protocol` selects. */
import { simulatedPbft } from './pbft/simulated-pbft.ts';
import type { SimulatedProtocol } from './simulated-protocol.ts';

export const protocols: Readonly<Record<string, SimulatedProtocol>> = { pbft: simulatedPbft };
export const defaultProtocol = 'pbft';

export function protocolOf(name = defaultProtocol): SimulatedProtocol {
  const protocol = protocols[name];
  if (protocol === undefined)
    throw new Error(`there is no protocol "${name}", only ${Object.keys(protocols).join(', ')}`);
  return protocol;
}
