/** The reference page, and the page of a problem. Both are complete without JavaScript. */
import type { Assets } from '../assets.ts';
import { writePage } from '../html.ts';
import { badge, card, facts, frame, searchInput } from '../layout.ts';
import { type Child, element, h, link, prose } from '../markup.ts';
import type { OpenApiDocument } from './document.ts';
import { drawEndpoint, listEndpoints } from './operations.ts';
import { drawSchema } from './schemas.ts';

type ProblemType = {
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
  const part = (title: string, ...content: readonly Child[]) =>
    element('section.part', { id: title.toLowerCase() }, h('h2', title), content);
  const content = [
    h('h1', 'API reference'),
    h('p.lead', info.description),
    h(
      'p.lead',
      prose(
        'Block numbers and other unbounded numbers are decimal strings, hashes and ids lowercase hex, bytes base64, times RFC 3339. `HEAD` works wherever `GET` does. Unknown parameters and fields are rejected.',
      ),
    ),
  ];
  const schemas = Object.entries(components.schemas).map(([name, schema]) =>
    drawSchema(name, schema),
  );
  const parts = [
    part('Routes', h('div.card.folded', endpoints.map(drawEndpoint))),
    part('Security', drawSecurity(document)),
    part('Schemas', h('div.card.folded', schemas)),
    part('Problems', h('div.card.folded', drawProblems(problems))),
  ];
  const body = frame(
    { root: './', section: 'reference', footer: `${info.title} ${info.version}` },
    h('div.page', h('div.stack', content), h('div.stack.reference', drawContents(), parts)),
  );
  return writePage(assets, { title: `API reference · ${info.title}`, root: './', body });
}

/** `dashboard/boot.ts` serves the filter. */
function drawContents(): Child {
  const titles = ['Routes', 'Security', 'Schemas', 'Problems'];
  return h(
    'div.contents',
    element('input.scripted', {
      id: 'filter',
      placeholder: 'Filter by route, field or problem',
      'aria-label': 'Filter the reference',
      ...searchInput,
    }),
    element('span.note', { id: 'matches', role: 'status' }),
    element(
      'nav',
      { 'aria-label': 'Contents' },
      titles.map((title) => link(`#${title.toLowerCase()}`, title)),
    ),
  );
}

function drawSecurity({ components: { securitySchemes = {} } }: OpenApiDocument): Child {
  const schemes = Object.entries(securitySchemes).map(
    ([name, { type, scheme, description = '' }]) =>
      [name, [h('code', scheme ?? type), h('p.note', prose(description))]] as const,
  );
  return h(
    'section.card.entry',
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
      'tr.entry',
      { id: `problem-${code}` },
      h('td', drawStatus(status), ' ', h('code', code)),
      h('td', prose(title), h('p.note', prose(remedy))),
    ),
  );
  const titles = ['Status and code', 'Meaning and remedy'].map((title) =>
    element('th', { scope: 'col' }, title),
  );
  return h(
    'details',
    h(
      'summary',
      h('h3', `All ${rows.length} codes`),
      h('span.note', 'Status, meaning and remedy of each'),
    ),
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
