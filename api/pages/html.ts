/**
 * Writes complete HTML pages, and the headers that protect them. All URLs in a page are relative, so
 * that it works under any path of a proxy.
 */
import { createHash } from 'node:crypto';
import type { Assets } from './assets.ts';
import { frame, logoPath } from './layout.ts';
import { type Child, element, flatten, h, link, type Markup, prose } from './markup.ts';

type Page = {
  readonly title: string;
  /** The URL of the dashboard, relative to this page; empty on the dashboard itself. */
  readonly root: string;
  readonly head?: Child;
  readonly body: Child;
};

const favicon = `data:image/svg+xml,${encodeURIComponent(
  `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 32 32"><rect width="32" height="32" rx="8" fill="#4f46e5"/><path d="${logoPath}" fill="none" stroke="#fff" stroke-width="4" stroke-linecap="round" stroke-linejoin="round"/></svg>`,
)}`;

/** Without assets, the page has no style, and can still be read. */
export function writePage(assets: Assets | undefined, { title, root, head, body }: Page): string {
  const first = [
    element('meta', { charset: 'utf-8' }),
    element('meta', { name: 'viewport', content: 'width=device-width, initial-scale=1' }),
    h('title', title),
    element('link', { rel: 'icon', href: favicon }),
  ];
  const style =
    assets && element('link', { rel: 'stylesheet', href: `${root}assets/${assets.style}` });
  const boot = assets === undefined ? '' : `<script>${assets.bootScript}</script>`;
  const headHtml = writeAll(first) + boot + writeAll([style, head]);
  return `<!doctype html><html lang="en"${root === '' ? ' data-dashboard' : ''}><head>${headHtml}</head>${toHtml(h('body', body))}</html>\n`;
}

/** The page at `/`. It has the frame, so that the first paint does not wait for the script. */
export function writeDashboard(assets: Assets | undefined, isFabric = false): string {
  const page = { title: 'Verbatim', root: '' };
  if (assets === undefined) {
    const remedy = 'Run `npm run build` in the folder of Verbatim, and reload this page.';
    const content = [h('h1', 'The dashboard is not built'), h('p', prose(remedy))];
    return writePage(assets, { ...page, body: h('main', content, link('docs', 'API reference')) });
  }
  const head = [
    isFabric && element('meta', { name: 'fabric-orderer', content: 'true' }),
    element('script', { type: 'module', src: `assets/${assets.script}` }),
    assets.chunks.map((name) => element('link', { rel: 'modulepreload', href: `assets/${name}` })),
  ];
  const body = frame(
    { root: '' },
    h('h1.unseen', 'Verbatim'),
    h('p.placeholder.scripted', 'Loading …'),
    h(
      'noscript',
      h('p.placeholder', 'The dashboard needs JavaScript. ', link('docs', 'The API'), ' does not.'),
    ),
  );
  return writePage(assets, { ...page, head, body });
}

/** A page loads only its own files, talks only to its orderer, and cannot be put into a frame. */
export function securityHeaders(assets: Assets | undefined): Record<string, string> {
  const bootHash = createHash('sha256')
    .update(assets?.bootScript ?? '')
    .digest('base64');
  const policy = [
    "default-src 'none'",
    `script-src 'self' 'sha256-${bootHash}'`,
    "style-src 'self'",
    'img-src data:',
    "connect-src 'self'",
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    "require-trusted-types-for 'script'",
    "trusted-types 'none'",
  ];
  return {
    'content-security-policy': policy.join('; '),
    'cross-origin-resource-policy': 'same-origin',
    'permissions-policy': 'camera=(), geolocation=(), microphone=()',
    'referrer-policy': 'no-referrer',
    'x-content-type-options': 'nosniff',
    'x-frame-options': 'DENY',
  };
}

const writeAll = (content: Child): string => flatten(content).map(toHtml).join('');

const voidTags = new Set(['input', 'link', 'meta']);

function toHtml(markup: Markup | string): string {
  if (typeof markup === 'string') return escapeHtml(markup);
  const { tag, attributes, children } = markup;
  const written = Object.entries(attributes)
    .filter(([, value]) => value !== undefined && value !== false && typeof value !== 'function')
    .map(([name, value]) => (value === true ? ` ${name}` : ` ${name}="${escapeHtml(`${value}`)}"`));
  const start = `<${tag}${written.join('')}>`;
  return voidTags.has(tag) ? start : `${start}${children.map(toHtml).join('')}</${tag}>`;
}

function escapeHtml(text: string): string {
  return text.replace(/[&<>"]/g, (character) => `&#${character.charCodeAt(0)};`);
}
