/** Shows the config in a config block. */

import type { CreatorJson } from '../../../json-types.ts';
import { card, facts, list, table } from '../../layout.ts';
import { type Child, h } from '../../markup.ts';
import { formatCount } from '../format.ts';
import type { ConfigDetails } from '../ledger/block-details.ts';
import { drawIdentity } from './values.ts';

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
