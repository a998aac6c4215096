/** A line chart of the last minutes, in SVG. Its summary is also its text alternative. */
import { type Child, element, h } from '../../api/pages/markup.ts';
import { formatClock, formatSeconds } from '../format.ts';

type Series = {
  readonly name: string;
  /** One for each time of the timeline; null interrupts the line. */
  readonly values: readonly (number | null)[];
};

export type Chart = {
  readonly title: string;
  /** The large figure above the chart, and the words after it. */
  readonly figure: string;
  readonly caption: string;
  readonly series: readonly Series[];
  readonly format: (value: number) => string;
  /** True for a counter: the axis then begins near the lowest value, and not at 0. */
  readonly isCounter?: boolean;
};

/** What all charts of a page share. */
type Timeline = {
  /** In seconds since 1970, ascending. */
  readonly times: readonly number[];
  readonly end: number;
  readonly seconds: number;
  /** Times at which a view began. */
  readonly marks: readonly number[];
  /** The time under the pointer. */
  readonly pointed: number | undefined;
  readonly onPoint: (time: number | undefined) => void;
};

const plotHeight = 100;
/** A line is interrupted where the orderer has no samples for longer than this. */
const gapSecondsMax = 3;

export function drawChart(chart: Chart, timeline: Timeline): Child {
  const { title, series, format } = chart;
  const { times, end, seconds, marks, pointed, onPoint } = timeline;
  const [low, high] = findRange(chart);
  const x = (time: number) => time - end + seconds;
  const y = (value: number) => (plotHeight * (1 - (value - low) / (high - low))).toFixed(1);
  const vertical = (time: number) => `M${x(time)} 0V${plotHeight}`;
  const lines = series.map(({ values }) => findRuns(times, values));
  const trace = (run: Run) => run.map(([time, value]) => `${x(time)} ${y(value)}`).join('L');
  const area = (run: Run) => `M${trace(run)}V${plotHeight}H${x(run[0]![0])}Z`;
  const drawLine = (runs: readonly Run[], index: number) => {
    const singles = runs.filter(({ length }) => length === 1);
    return [
      element(`path.line.series-${index}`, { d: runs.map((run) => `M${trace(run)}`).join('') }),
      element(`path.dots.series-${index}`, {
        d: singles.map((run) => `M${trace(run)}h0`).join(''),
      }),
    ];
  };
  const onpointermove = ({ currentTarget, clientX }: PointerEvent) => {
    const { left, width } = (currentTarget as Element).getBoundingClientRect();
    onPoint(Math.round(end - seconds * (1 - (clientX - left) / width)));
  };
  const plot = element(
    'svg.plot',
    {
      viewBox: `0 0 ${seconds} ${plotHeight}`,
      preserveAspectRatio: 'none',
      role: 'img',
      'aria-label': summarise(chart, seconds),
      onpointermove,
      onpointerdown: onpointermove,
      onpointerleave: () => onPoint(undefined),
    },
    element('path.grid', {
      d: [0, 0.5, 1].map((at) => `M0 ${at * plotHeight}H${seconds}`).join(''),
    }),
    element('path.area', { d: (lines[0] ?? []).map(area).join('') }),
    element('path.mark', { d: marks.map(vertical).join('') }),
    lines.map(drawLine).reverse(),
    element('path.pointer', { d: pointed === undefined ? '' : vertical(pointed) }),
  );
  const hasValues = lines.some((runs) => runs.length > 0);
  const hidden = { 'aria-hidden': 'true' };
  return h(
    'section.card.chart',
    h('div.card-head', h('h2', title), series.length > 1 && drawLegend(series)),
    drawFigure(chart, timeline),
    h(
      'div.axes',
      plot,
      element(
        'div.values',
        hidden,
        hasValues && [high, (low + high) / 2, low].map((value) => h('span', format(value))),
      ),
      element('div.times', hidden, h('span', `${formatSeconds(seconds)} ago`), h('span', 'now')),
    ),
  );
}

function drawLegend(series: readonly Series[]): Child {
  const items = series.map(({ name }, index) => h('span', h(`span.dot.series-${index}`), name));
  return element('div.legend', { 'aria-hidden': 'true' }, items);
}

/** The current figure, or the values at the time under the pointer. */
function drawFigure(
  { figure, caption, series, format }: Chart,
  { times, pointed }: Timeline,
): Child {
  if (pointed === undefined) return h('p.figure', h('strong', figure), ' ', h('span', caption));
  const [first, ...others] = series.map(({ name, values }) => {
    const value = values[times.indexOf(pointed)];
    return { name, text: typeof value === 'number' ? format(value) : '–' };
  });
  const more = others.map(({ name, text }) => `${name} ${text}, `).join('');
  return h(
    'p.figure',
    h('strong', first?.text),
    ' ',
    h('span', `${more}at ${formatClock(1000 * pointed)} UTC`),
  );
}

type Run = (readonly [time: number, value: number])[];

function findRuns(times: readonly number[], values: Series['values']): Run[] {
  const runs: Run[] = [];
  let lastTime = Number.NEGATIVE_INFINITY;
  for (const [index, time] of times.entries()) {
    const value = values[index];
    if (typeof value !== 'number') continue;
    if (time - lastTime > gapSecondsMax) runs.push([]);
    runs.at(-1)?.push([time, value]);
    lastTime = time;
  }
  return runs;
}

const numbersOf = ({ values }: Series): number[] => values.filter((value) => value !== null);

/** Ends of the axis, such that they and their middle are round numbers. */
function findRange({ series, isCounter }: Chart): readonly [number, number] {
  const values = series.flatMap(numbersOf);
  const lowest = isCounter && values.length > 0 ? Math.min(...values) : 0;
  const highest = Math.max(lowest + 2, ...values);
  const unit = 10 ** Math.floor(Math.log10((highest - lowest) / 2));
  const low = unit * Math.floor(lowest / unit);
  const half = [1, 2, 3, 4, 5, 6, 8, 10].find((factor) => low + 2 * factor * unit >= highest) ?? 15;
  return [low, low + 2 * half * unit];
}

function summarise({ title, series, format, isCounter }: Chart, seconds: number): string {
  const parts = series.map((one) => {
    const values = numbersOf(one);
    const name = series.length > 1 ? `${one.name} ` : '';
    if (values.length === 0) return `${name}no values`;
    const range = `${name}from ${format(Math.min(...values))} to ${format(Math.max(...values))}`;
    return isCounter ? range : `${range}, last ${format(values.at(-1)!)}`;
  });
  return `${title} in the last ${formatSeconds(seconds)}: ${parts.join('; ')}`;
}
