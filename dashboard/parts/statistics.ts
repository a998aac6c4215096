/** The charts of the overview, and the samples behind them. */
import type { SampleJson, StatisticsJson } from '../../api/formats/json-types.ts';
import { choice } from '../../api/pages/layout.ts';
import { type Child, h } from '../../api/pages/markup.ts';
import { getJson } from '../api.ts';
import { formatClock, formatCount, formatMs, formatRate } from '../format.ts';
import type { Status } from '../monitor.ts';
import type { PageContext } from '../page.ts';
import { type Chart, drawChart } from './chart.ts';

const secondsMin = 10;
const secondsMax = 600;
export const statisticsPath = (seconds = secondsMax): string => `v1/statistics?seconds=${seconds}`;

/** The large figures are those of the last seconds, because a single second jumps too much. */
const recentSeconds = 10;

const secondOf = ({ time }: SampleJson): number => Math.floor(Date.parse(time) / 1000);

export function createStatistics({ signal, redraw }: PageContext) {
  let samples: readonly SampleJson[] = [];
  let loadedAtMs = 0;
  let source: number | undefined;
  let seconds = secondsMax;
  let pointed: number | undefined;

  /** Requests only the seconds since the last request. */
  async function refresh({ cluster }: Status): Promise<void> {
    const nowMs = Date.now();
    const missing =
      source === cluster.self ? Math.ceil(Math.abs(nowMs - loadedAtMs) / 1000) + 2 : secondsMax;
    const path = statisticsPath(Math.min(secondsMax, missing));
    const added = (await getJson<StatisticsJson>(path, signal)).samples;
    const firstAdded = added[0] === undefined ? Number.POSITIVE_INFINITY : secondOf(added[0]);
    const kept = missing < secondsMax ? samples.filter((old) => secondOf(old) < firstAdded) : [];
    samples = [...kept, ...added].slice(-secondsMax);
    loadedAtMs = nowMs;
    source = cluster.self;
  }

  function drawPeriods(): Child {
    const onChoose = (value: number) => {
      seconds = value;
      redraw();
    };
    const nameOf = (value: number) => `${value / 60} min`;
    return choice('Period of the charts', [60, secondsMax], seconds, onChoose, nameOf);
  }

  function draw(status: Status): Child {
    const last = samples.at(-1);
    const end = last === undefined ? 0 : secondOf(last);
    const shown = samples.filter((sample) => secondOf(sample) >= end - seconds);
    const marks = shown
      .filter(({ view }, index) => index > 0 && view !== shown[index - 1]?.view)
      .map(secondOf);
    const onPoint = (time: number | undefined) => {
      pointed = time;
      redraw();
    };
    // An orderer that has just started has fewer samples than the period has seconds.
    const covered = Math.max(secondsMin, shown[0] === undefined ? 0 : end - secondOf(shown[0]));
    const timeline = {
      times: shown.map(secondOf),
      end,
      seconds: covered >= seconds - 1 ? seconds : covered,
      marks,
      pointed,
      onPoint,
    };

    return [
      h(
        'div.charts',
        createCharts(shown, status).map((chart) => drawChart(chart, timeline)),
      ),
      marks.length > 0 &&
        h(
          'p.note.marks',
          `Dashed lines mark view changes, the last at ${formatClock(1000 * marks.at(-1)!)} UTC.`,
        ),
    ];
  }

  return { refresh, drawPeriods, draw };
}

function createCharts(samples: readonly SampleJson[], { chain, cluster }: Status): Chart[] {
  const series = (name: string, read: (sample: SampleJson) => number | null) => ({
    name,
    values: samples.map(read),
  });
  const measured = samples
    .slice(-recentSeconds)
    .findLast(({ latencyP50Ms }) => latencyP50Ms !== null);
  return [
    {
      title: 'Height',
      figure: formatCount(chain.height),
      caption: chain.height === '1' ? 'block' : 'blocks',
      series: [series('height', ({ height }) => Number(height))],
      format: formatCount,
      isCounter: true,
    },
    {
      title: 'Transactions per second',
      figure: formatRate(cluster.transactionsPerSecond),
      caption: `average of ${recentSeconds} s`,
      series: [series('transactions', ({ transactions }) => transactions)],
      format: formatCount,
    },
    {
      title: 'Latency to the certificate',
      figure: measured ? formatMs(measured.latencyP50Ms ?? 0) : '–',
      caption: measured
        ? `p50; p99 ${formatMs(measured.latencyP99Ms ?? 0)}`
        : 'no recent transactions',
      series: [
        series('p50', ({ latencyP50Ms }) => latencyP50Ms),
        series('p99', ({ latencyP99Ms }) => latencyP99Ms),
      ],
      format: formatMs,
    },
    {
      title: 'Pool',
      figure: formatCount(samples.at(-1)?.poolTransactions ?? 0),
      caption: 'waiting at this orderer',
      series: [series('waiting', ({ poolTransactions }) => poolTransactions)],
      format: formatCount,
    },
  ];
}
