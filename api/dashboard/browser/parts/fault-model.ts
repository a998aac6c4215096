/** Shows the fault model in force, and what it tolerates. */
import { describeTolerance, type FaultModelName } from '../../../../ledger/fault-model.ts';
import type { ClusterJson } from '../../../json-types.ts';
import { badge, card } from '../../layout.ts';
import { type Child, h } from '../../markup.ts';

/** An earlier version behind the same address reports no model. */
export const faultModelName = ({ faultModel }: ClusterJson): FaultModelName =>
  faultModel?.name ?? 'byzantine';

export function drawFaultModel(cluster: ClusterJson): Child {
  const { n, f } = cluster;
  const name = faultModelName(cluster);
  return card('Fault model', badge('plain', name), h('p', describeTolerance({ name, n, f })));
}
