/** Draws curves on two logarithmic axes, as SVG. */
import { formatNumber } from './report.ts';

type Point = { readonly x: number; readonly y: number; readonly label: string };
type Curve = { readonly name: string; readonly points: readonly Point[] };

type Plot = {
  readonly title: string;
  /** Lines below the title. */
  readonly notes: readonly string[];
  readonly xTitle: string;
  readonly yTitle: string;
  /** All coordinates are positive. */
  readonly curves: readonly Curve[];
};

const size = { width: 860, height: 540 };
/** The frame of the curves. Their names stand to the right of it. */
const frame = { left: 70, right: 640, top: 86, bottom: 484 };
const lineHeight = 17;
const labelSize = { width: 20, height: 10 };
/** Of a name, in a wide font. */
const characterWidth = 8;
/** The picture has its own background, so that it reads the same on light and dark pages. */
const shades = { background: '#fff', text: '#1f2328', note: '#59636e', grid: '#e4e7eb' };
/** From the palette of Okabe and Ito, which readers with colour blindness can tell apart. */
const colours = ['#0072b2', '#d55e00', '#009e73', '#cc79a7', '#e69f00', '#56b4e9', '#000'];
const colourOf = (index: number): string => colours[index % colours.length]!;

type Attributes = Readonly<Record<string, string | number>>;

function element(name: string, attributes: Attributes, content = ''): string {
  const pairs = Object.entries(attributes).map(
    ([key, value]) => `${key}="${typeof value === 'number' ? Number(value.toFixed(1)) : value}"`,
  );
  return `<${name} ${pairs.join(' ')}>${content}</${name}>`;
}

const text = (x: number, y: number, content: string, attributes: Attributes = {}): string =>
  element(
    'text',
    { x, y, ...attributes },
    content.replace(/[&<>]/g, (sign) => `&#${sign.charCodeAt(0)};`),
  );

/** An axis from pixel `from` to `to`, which begins and ends at 1, 2 or 5 times a power of ten. */
function createAxis(values: readonly number[], from: number, to: number) {
  // The margin keeps points and their labels inside the frame.
  const [least, most] = [Math.min(...values) / 1.05, Math.max(...values) * 1.05];
  const steps: number[] = [];
  for (let power = Math.floor(Math.log10(least)); power <= Math.ceil(Math.log10(most)); power++)
    steps.push(...[1, 2, 5].map((digit) => digit * 10 ** power));
  const first = steps.findLast((step) => step <= least)!;
  const last = steps.find((step) => step >= most)!;
  return {
    ticks: steps.filter((step) => step >= first && step <= last),
    place: (value: number) =>
      from + ((to - from) * Math.log(value / first)) / Math.log(last / first),
  };
}

type Axis = ReturnType<typeof createAxis>;

function drawAxes({ xTitle, yTitle }: Plot, xAxis: Axis, yAxis: Axis): string[] {
  const { left, right, top, bottom } = frame;
  const gridLine = (x1: number, y1: number, x2: number, y2: number) =>
    element('line', { x1, y1, x2, y2, stroke: shades.grid });
  const centred = { 'text-anchor': 'middle' };
  return [
    ...xAxis.ticks.flatMap((tick) => {
      const x = xAxis.place(tick);
      return [gridLine(x, top, x, bottom), text(x, bottom + 19, formatNumber(tick, 1), centred)];
    }),
    ...yAxis.ticks.flatMap((tick) => {
      const y = yAxis.place(tick);
      const label = text(left - 8, y + 4, formatNumber(tick, 1), { 'text-anchor': 'end' });
      return [gridLine(left, y, right, y), label];
    }),
    text((left + right) / 2, bottom + 42, xTitle, centred),
    text(-(top + bottom) / 2, 24, yTitle, { ...centred, transform: 'rotate(-90)' }),
  ];
}

/** The points are in pixels. A dotted line leads from the last one to the name, at `nameY`. */
function drawCurve({ name, points }: Curve, colour: string, nameY: number): string[] {
  const path = points.map(({ x, y }) => `${x.toFixed(1)},${y.toFixed(1)}`).join(' ');
  const end = points.at(-1)!;
  const leader = { x1: end.x, y1: end.y, x2: frame.right + 8, y2: nameY };
  return [
    element('polyline', { points: path, fill: 'none', stroke: colour, 'stroke-width': 2 }),
    ...points.map(({ x, y }) => element('circle', { cx: x, cy: y, r: 3, fill: colour })),
    element('line', { ...leader, stroke: colour, 'stroke-dasharray': '1 3' }),
    text(frame.right + 12, nameY + 4, name, { fill: colour, 'font-weight': 'bold' }),
  ];
}

/** Leaves out a label that would cover an earlier one. */
function drawLabels(curves: readonly Curve[]): string[] {
  const drawn: Point[] = [];
  const isCovering = ({ x, y }: Point): boolean =>
    drawn.some(
      (other) =>
        Math.abs(other.x - x) < labelSize.width && Math.abs(other.y - y) < labelSize.height,
    );
  return curves.flatMap(({ points }, index) =>
    points.flatMap((point) => {
      if (isCovering(point)) return [];
      drawn.push(point);
      const style = { fill: colourOf(index), 'font-size': labelSize.height, 'text-anchor': 'end' };
      return text(point.x - 5, point.y - 5, point.label, style);
    }),
  );
}

/** Each name stands at the height at which its curve ends, or below the name above it. */
function placeNames(curves: readonly Curve[]): Map<Curve, number> {
  const endOf = ({ points }: Curve): number => points.at(-1)!.y;
  const places = new Map<Curve, number>();
  let y = 0;
  for (const curve of curves.toSorted((a, b) => endOf(a) - endOf(b))) {
    y = Math.max(endOf(curve), y + lineHeight);
    places.set(curve, y);
  }
  return places;
}

export function drawPlot(plot: Plot): string {
  const all = plot.curves.flatMap(({ points }) => points);
  const xAxis = createAxis(
    all.map(({ x }) => x),
    frame.left,
    frame.right,
  );
  const yAxis = createAxis(
    all.map(({ y }) => y),
    frame.bottom,
    frame.top,
  );
  const curves = plot.curves.map(({ name, points }) => ({
    name,
    points: points.map(({ x, y, label }) => ({ x: xAxis.place(x), y: yAxis.place(y), label })),
  }));
  const namePlaces = placeNames(curves);
  const nameWidth = characterWidth * Math.max(...curves.map(({ name }) => name.length));
  const width = Math.max(size.width, frame.right + nameWidth + 24);
  const { height } = size;
  const content = [
    element('rect', { width, height, rx: 6, fill: shades.background }),
    text(frame.left, 28, plot.title, { 'font-size': 16, 'font-weight': 'bold' }),
    ...plot.notes.map((note, index) =>
      text(frame.left, 48 + index * lineHeight, note, { fill: shades.note, 'font-size': 12 }),
    ),
    ...drawAxes(plot, xAxis, yAxis),
    ...curves.flatMap((curve, index) => drawCurve(curve, colourOf(index), namePlaces.get(curve)!)),
    ...drawLabels(curves),
  ];
  const svg = {
    xmlns: 'http://www.w3.org/2000/svg',
    width,
    height,
    viewBox: `0 0 ${width} ${height}`,
  };
  const font = { 'font-family': 'sans-serif', 'font-size': 13, fill: shades.text };
  return `${element('svg', { ...svg, ...font }, `\n${content.join('\n')}\n`)}\n`;
}
