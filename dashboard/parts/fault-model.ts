/** Shows the fault model in force, what it tolerates, and the state of this orderer's counter. */

import type { ClusterJson, CounterJson } from '../../api/formats/json-types.ts';
import { badge, card, notice } from '../../api/pages/layout.ts';
import { type Child, h, prose } from '../../api/pages/markup.ts';
import { describeTolerance, type FaultModelName } from '../../ledger/fault-model.ts';

/** An earlier version behind the same address reports no model. */
export const faultModelName = ({ faultModel }: ClusterJson): FaultModelName =>
  faultModel?.name ?? 'byzantine';

export function drawFaultModel(cluster: ClusterJson): Child {
  const { self, n, f, counter } = cluster;
  const name = faultModelName(cluster);
  return card(
    'Fault model',
    badge('plain', name),
    h('p', describeTolerance({ name, n, f })),
    name === 'hybrid' && counter !== undefined && drawCounter(self, counter),
  );
}

function drawCounter(self: number, { isReachable, isSameUser, problem }: CounterJson): Child {
  const name = `The counter of orderer ${self}`;
  if (!isReachable || problem !== undefined)
    return notice('bad', `${name} cannot be used.`, problem && prose(`Cause: ${problem}.`));
  if (isSameUser) {
    const text = 'A subverted orderer could change it. Run it as another user.';
    return notice('warning', `${name} runs as the same user as the orderer.`, text);
  }
  return h('p.note', `${name} ${isSameUser === false ? 'runs as another user' : 'is connected'}.`);
}
