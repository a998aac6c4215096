/** The parts that the dashboard and the reference page share: frame, cards, tables and commands. */
import { type Attributes, type Child, element, h, link, type Markup } from './markup.ts';

export type Section = 'overview' | 'orderers' | 'reference';

type Frame = {
  /** The URL of the dashboard, relative to the page; empty on the dashboard itself. */
  readonly root: string;
  readonly section?: Section | undefined;
  /** Controls between the navigation and the button for the theme. */
  readonly tools?: Child;
  readonly footer?: Child;
};

export function frame(
  { root, section, tools, footer }: Frame,
  ...content: readonly Child[]
): Child {
  const tab = (name: Section, href: string, text: string) =>
    element('a', { href, 'aria-current': name === section && 'page' }, text);
  return [
    element('a.skip', { href: '#main' }, 'Skip to content'),
    h(
      'header.site',
      h(
        'div.bar',
        element('a.brand', { href: `${root}#/` }, logo(), 'Verbatim'),
        element(
          'nav',
          { 'aria-label': 'Main' },
          tab('overview', `${root}#/`, 'Overview'),
          tab('orderers', `${root}#/orderers`, 'Orderers'),
          tab('reference', `${root}docs`, 'API'),
        ),
        tools,
        element(
          'button.icon.theme',
          { type: 'button', 'aria-label': 'Switch between light and dark' },
          icon('M8 2a6 6 0 1 0 0 12A6 6 0 0 0 8 2v12M10 2.6v10.8M12 3.8v8.4'),
        ),
      ),
    ),
    element('main', { id: 'main', tabindex: -1 }, content),
    h(
      'footer.site',
      h('div.bar', h('span', footer), link(`${root}openapi.json`, 'OpenAPI document')),
    ),
    element('div.unseen', { id: 'announcement', role: 'status' }),
  ];
}

/** A check mark that is also a V. */
export const logoPath = 'M7 11l7 13L25 7';

function logo(): Markup {
  return element(
    'svg',
    { viewBox: '0 0 32 32', 'aria-hidden': 'true' },
    element('rect', { width: 32, height: 32, rx: 8 }),
    element('path', { d: logoPath }),
  );
}

/** A drawing of lines on a grid of 16 by 16. */
export function icon(path: string): Markup {
  const attributes = { viewBox: '0 0 16 16', 'aria-hidden': 'true' };
  return element('svg.glyph', attributes, element('path', { d: path }));
}

/** `aside` stands beside the title. */
export function card(title: string, aside: Child, ...content: readonly Child[]): Markup {
  return h('section.card', h('div.card-head', h('h2', title), aside), content);
}

export type Tone = 'good' | 'warning' | 'bad' | 'accent' | 'plain';

export function badge(tone: Tone, text: Child): Markup {
  return h(`span.badge.${tone}`, text);
}

export function notice(tone: Tone, title: string, ...text: readonly Child[]): Markup {
  return h(`p.notice.${tone}`, h('strong', title), ' ', text);
}

export function button(text: string, onclick: () => unknown, others: Attributes = {}): Markup {
  return element('button', { type: 'button', ...others, onclick }, text);
}

/** Buttons of which one is pressed. */
export function choice<T>(
  label: string,
  values: readonly T[],
  chosen: T,
  onChoose: (value: T) => void,
  nameOf: (value: T) => string = String,
): Markup {
  const buttons = values.map((value) =>
    button(nameOf(value), () => onChoose(value), { 'aria-pressed': `${value === chosen}` }),
  );
  return element('div.segments', { role: 'group', 'aria-label': label }, buttons);
}

/** The attributes of a field for hashes and names, which a browser must not correct. */
export const literalInput = { autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false' };
/** The key `/` gives it the focus (`dashboard/boot.ts`). */
export const searchInput = { type: 'search', 'aria-keyshortcuts': '/', ...literalInput };

export function list<T>(items: readonly T[], draw: (item: T) => Child): Markup {
  const rows = items.map((item) => h('li', draw(item)));
  return h('ul', rows);
}

/** `classes`: `.number` aligns a column to the right, and `.wide` hides it on a phone. */
export type Column<T> = readonly [title: string, cell: (row: T) => Child, classes?: string];

export function table<T>(label: string, columns: readonly Column<T>[], rows: readonly T[]): Markup {
  const titles = columns.map(([title, , classes = '']) =>
    element(`th${classes}`, { scope: 'col' }, title),
  );
  const cells = (row: T) => columns.map(([, cell, classes = '']) => h(`td${classes}`, cell(row)));
  return element(
    'table',
    { 'aria-label': label },
    h('thead', h('tr', titles)),
    h(
      'tbody',
      rows.map((row) => h('tr', cells(row))),
    ),
  );
}

/** A list of names and values. Those that are `false` are left out. */
export function facts(...rows: readonly (readonly [string, Child] | false)[]): Markup {
  return h(
    'dl.facts',
    rows.map((row) => row && h('div', h('dt', row[0]), h('dd', row[1]))),
  );
}

/** Text with a button that copies it (`dashboard/boot.ts`). `name` completes the label "Copy …". */
export function copyable(name: string, text: Child): Markup {
  return h(
    'span.copyable',
    h('code', text),
    element(
      'button.icon.copy',
      { type: 'button', 'aria-label': `Copy ${name}` },
      icon('M6 6h7v8H6zM3.5 10.5H3V2h7v1.5'),
    ),
  );
}

export function command(text: Child): Markup {
  return h('div.command', copyable('the command', text));
}
