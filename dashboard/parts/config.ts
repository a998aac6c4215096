/** Shows the config in a config block. */

import type { CreatorJson } from '../../api/formats/json-types.ts';
import { type Column, card, facts, list, table } from '../../api/pages/layout.ts';
import { type Child, h } from '../../api/pages/markup.ts';
import { formatCount, shorten } from '../format.ts';
import type { ConfigDetails } from '../ledger/block-details.ts';
import { drawIdentity } from './values.ts';

const counterColumn: Column<ConfigDetails['consenters'][number]> = [
  'Counter',
  ({ counterKey = '' }) => h('code', shorten(counterKey)),
  '.wide',
];

export function drawConfig(config: ConfigDetails): Child {
  const { channel, sequence, settings, fabric, consenters } = config;
  const drawAll = (identities: readonly CreatorJson[], otherwise: string) =>
    fabric
      ? 'as the policies of the channel say'
      : identities.length === 0
        ? otherwise
        : list(identities, drawIdentity);
  const settingRows = Object.entries(settings).map(
    ([name, value]) => [name, typeof value === 'number' ? formatCount(value) : value] as const,
  );
  return card(
    'Config',
    undefined,
    facts(
      ['Channel', channel],
      ['Sequence', sequence],
      ['Rules', fabric ? 'Hyperledger Fabric' : 'Verbatim'],
      ['Fault model', settings.faultModel],
      fabric !== undefined && ['Consensus', fabric.consensus],
      fabric !== undefined && ['Organisations', fabric.mspIds.join(', ')],
      ['Writers', drawAll(config.writers, settings.writers === 'anyone' ? 'anyone' : 'none')],
      ['Administrators', drawAll(config.administrators, 'none')],
    ),
    table(
      'Consenters',
      [
        ['Orderer', ({ id }) => id],
        ['Address', ({ address }) => address],
        ['MSP', ({ mspId }) => mspId],
        ['Key', ({ algorithm }) => algorithm, '.wide'],
        ...(settings.faultModel === 'hybrid' ? [counterColumn] : []),
      ],
      consenters,
    ),
    h(
      'details',
      h('summary', 'Settings'),
      table(
        'Settings',
        [
          ['Setting', ([name]) => h('code', name)],
          ['Value', ([, value]) => String(value), '.number'],
        ],
        settingRows,
      ),
    ),
  );
}
