/** The reference page, and the page of a problem. Both are complete without JavaScript. */
import type { Assets } from '../assets.ts';
import { writePage } from '../html.ts';
import { badge, card, facts, frame } from '../layout.ts';
import { type Child, element, h, link, prose } from '../markup.ts';
import type { OpenApiDocument } from './document.ts';
import { drawEndpoint, type Endpoint, listEndpoints } from './operations.ts';
import { drawSchema } from './schemas.ts';

export type ProblemType = {
  readonly status: number;
  readonly title: string;
  readonly remedy: string;
};

export function writeReference(
  assets: Assets | undefined,
  document: OpenApiDocument,
  problems: Readonly<Record<string, ProblemType>>,
): string {
  const { info, components } = document;
  const endpoints = listEndpoints(document);
  const part = (id: string, title: string) => element('h2.part', { id }, title);
  const content = [
    h('h1', 'API reference'),
    h('p.lead', info.description),
    h(
      'p.lead',
      prose(
        'Block numbers and other unbounded numbers are decimal strings, hashes and ids lowercase hex, bytes base64, times RFC 3339. `HEAD` works wherever `GET` does. Unknown parameters and members are rejected.',
      ),
    ),
  ];
  const parts = [
    part('routes', 'Routes'),
    endpoints.map(drawEndpoint),
    part('security', 'Security'),
    drawSecurity(document),
    part('schemas', 'Schemas'),
    Object.entries(components.schemas).map(([name, schema]) => drawSchema(name, schema)),
    part('problems', 'Problems'),
    drawProblems(problems),
  ];
  const body = frame(
    { root: './', section: 'reference', footer: `${info.title} ${info.version}` },
    h(
      'div.page',
      h('div.stack', content),
      h('div.reference', drawContents(endpoints), h('div.stack', parts)),
    ),
  );
  return writePage(assets, { title: `API reference · ${info.title}`, root: './', body });
}

function drawContents(endpoints: readonly Endpoint[]): Child {
  const routes = endpoints.map(({ id, method, path }) =>
    h('li', link(`#${id}`, h('code.method', method), ' ', h('code', path))),
  );
  return element(
    'nav.contents',
    { 'aria-label': 'Contents' },
    h(
      'ul',
      h('li', link('#routes', 'Routes'), h('ul', routes)),
      ['Security', 'Schemas', 'Problems'].map((title) =>
        h('li', link(`#${title.toLowerCase()}`, title)),
      ),
    ),
  );
}

function drawSecurity({ components: { securitySchemes = {} } }: OpenApiDocument): Child {
  const schemes = Object.entries(securitySchemes).map(
    ([name, { type, scheme, description = '' }]) =>
      [name, [h('code', scheme ?? type), h('p.note', prose(description))]] as const,
  );
  return h(
    'section.card',
    h(
      'p',
      prose(
        'Roles apply where the orderer has access control. To send a token, add `-H "Authorization: Bearer $VERBATIM_TOKEN"` to an example; for a client certificate, add `--cert` and `--key`.',
      ),
    ),
    facts(...schemes),
  );
}

function drawProblems(problems: Readonly<Record<string, ProblemType>>): Child {
  const rows = Object.entries(problems).map(([code, { status, title, remedy }]) =>
    element(
      'tr',
      { id: `problem-${code}` },
      h('td', drawStatus(status), ' ', h('code', code)),
      h('td', prose(title), h('p.note', prose(remedy))),
    ),
  );
  const titles = ['Status and code', 'Meaning and remedy'].map((title) =>
    element('th', { scope: 'col' }, title),
  );
  return h(
    'section.card',
    h(
      'p',
      'Each error is a ',
      link('#schema-Problem', 'problem document'),
      prose(' with a stable `code`. With `Retry-After`, the same request may succeed later.'),
    ),
    element('table', { 'aria-label': 'Problems' }, h('thead', h('tr', titles)), h('tbody', rows)),
  );
}

const drawStatus = (status: number): Child => badge(status < 500 ? 'warning' : 'bad', status);

/** The page at `/problems/{code}`. */
export function writeProblem(
  assets: Assets | undefined,
  code: string,
  { status, title, remedy }: ProblemType,
): string {
  const all = h('p', link('../docs#problems', 'All problems'));
  const body = frame(
    { root: '../' },
    h('div.page-head', h('h1', `${status} ${code}`)),
    card(title.replaceAll('`', ''), undefined, h('p', prose(remedy)), all),
  );
  return writePage(assets, { title: `${code} · Verbatim`, root: '../', body });
}
