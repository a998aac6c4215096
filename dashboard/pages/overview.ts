/** The first page: charts, the orderers at a glance, and the newest blocks. */
import { card, copyable, facts } from '../../api/pages/layout.ts';
import { type Child, h, link } from '../../api/pages/markup.ts';
import { curlLine } from '../api.ts';
import { formatCount } from '../format.ts';
import type { Status } from '../monitor.ts';
import type { Page, PageContext } from '../page.ts';
import { createBlockList } from '../parts/block-list.ts';
import { drawFaultModel, drawHost } from '../parts/host.ts';
import { drawRole, drawTolerance } from '../parts/member.ts';
import { createStatistics, statisticsPath } from '../parts/statistics.ts';
import { blockLink } from '../parts/values.ts';

export function createOverviewPage(context: PageContext): Page {
  const statistics = createStatistics(context);
  const blocks = createBlockList(context);
  return {
    section: 'overview',
    getTitle: () => 'Overview',
    async refresh(status) {
      await blocks.refresh(status);
      await statistics.refresh(status);
    },
    drawAside: (status) => [
      drawTolerance(status),
      h('div.periods.above', statistics.drawPeriods()),
    ],
    draw: (status) =>
      h(
        'div.stack.overview',
        h(
          'div.stack.history',
          h('div.periods.below', statistics.drawPeriods()),
          statistics.draw(status),
        ),
        h(
          'div.columns',
          blocks.draw(status),
          h(
            'div.stack',
            drawOrderers(status),
            drawFaultModel(status.cluster),
            drawHost(status.cluster),
            drawChain(status),
          ),
        ),
      ),
    getCommands: () => [
      curlLine('v1/chain'),
      curlLine('v1/cluster'),
      curlLine(statisticsPath()),
      blocks.getCommand(),
    ],
  };
}

function drawOrderers({ cluster }: Status): Child {
  // A lag of one block is normal while blocks are made.
  const rows = cluster.members.map((member) =>
    h(
      'li',
      h('span', `Orderer ${member.id}`, member.id === cluster.self && h('span.note', ' this one')),
      member.connected &&
        Number(member.lag) > 1 &&
        h('span.note', `${formatCount(member.lag)} behind`),
      drawRole(member),
    ),
  );
  return card('Orderers', link('#/orderers', `View ${cluster.view}`), h('ul.rows', rows));
}

function drawChain({ chain }: Status): Child {
  return card(
    'Chain',
    undefined,
    facts(
      ['Channel', chain.channel],
      ['Config', blockLink(chain.lastConfigBlock)],
      chain.oldest !== '0' && ['Oldest', blockLink(chain.oldest)],
      ['Genesis', copyable('the genesis hash', chain.genesis)],
    ),
  );
}
