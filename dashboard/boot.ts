/**
 * Runs in each page before its first paint: corrects the URL of the dashboard, sets the theme, and
 * serves the buttons of `layout.ts` and the filter of the reference. The pages that the server writes
 * have no other script.
 */
import { readStored, writeStored } from './storage.ts';

const root = document.documentElement;
root.classList.add('has-scripts');

// Relative URLs need the final slash, which `/channels/<name>` or the path of a proxy may lack.
if (root.hasAttribute('data-dashboard') && !location.pathname.endsWith('/')) {
  location.replace(`${location.origin}${location.pathname}/${location.hash}`);
}

const storedTheme = readStored('localStorage', 'theme');
if (storedTheme !== undefined) root.dataset['theme'] = storedTheme;

/** A choice that equals the theme of the system is not stored: the page then follows the system. */
function switchTheme(): void {
  const systemTheme = matchMedia('(prefers-color-scheme: dark)').matches ? 'dark' : 'light';
  const theme = (root.dataset['theme'] ?? systemTheme) === 'dark' ? 'light' : 'dark';
  if (theme === systemTheme) delete root.dataset['theme'];
  else root.dataset['theme'] = theme;
  writeStored('localStorage', 'theme', root.dataset['theme']);
}

/** `navigator.clipboard` would not exist on plain HTTP. If copying fails, the text stays selected. */
function copyTextBefore(button: Element): void {
  const selection = getSelection();
  if (button.previousElementSibling === null || selection === null) return;
  selection.selectAllChildren(button.previousElementSibling);
  if (!document.execCommand('copy')) return;
  selection.removeAllRanges();
  const announcement = document.getElementById('announcement');
  button.toggleAttribute('data-copied', true);
  announcement?.replaceChildren('Copied');
  setTimeout(() => {
    button.toggleAttribute('data-copied', false);
    announcement?.replaceChildren();
  }, 1500);
}

addEventListener('click', (event) => {
  const control = (event.target as Element).closest('button, a');
  if (control?.matches('.theme')) switchTheme();
  if (control?.matches('.copy')) copyTextBefore(control);
  if (control?.matches('.skip')) {
    // On the dashboard, the fragment of the URL names the page, and must stay.
    event.preventDefault();
    document.getElementById('main')?.focus();
  }
});

addEventListener('keydown', (event) => {
  const isTyping = event.target instanceof HTMLInputElement;
  if (event.key !== '/' || isTyping || event.ctrlKey || event.metaKey || event.altKey) return;
  const field = document.querySelector<HTMLElement>('[aria-keyshortcuts="/"]');
  if (field !== null) event.preventDefault();
  field?.focus();
});

/** What the filter searches in an entry: its heading, and the names of parameters and members. */
const searched = 'summary, .operation-id, td:first-child';

function filter(text: string): void {
  const words = text.toLowerCase().split(/\s+/).filter(Boolean);
  const hasWords = (parts: Iterable<Element>): boolean => {
    const content = Array.from(parts, (part) => part.textContent)
      .join(' ')
      .toLowerCase();
    return words.every((word) => content.includes(word));
  };
  let count = 0;
  for (const part of document.querySelectorAll<HTMLElement>('.part')) {
    const entries = [...part.querySelectorAll<HTMLElement>('.entry')];
    for (const entry of entries)
      entry.hidden = !hasWords(
        entry.matches('details') ? entry.querySelectorAll(searched) : [entry],
      );
    const found = entries.filter(({ hidden }) => !hidden).length;
    part.hidden = found === 0;
    count += found;
    // The table of problems is one folded card, whose rows are the entries.
    part.querySelector('details:has(.entry)')?.toggleAttribute('open', words.length > 0);
  }
  const result = count === 1 ? '1 entry matches' : `${count || 'No'} entries match`;
  document.getElementById('matches')?.replaceChildren(words.length === 0 ? '' : result);
}

function openTarget(field: HTMLInputElement): void {
  const target = document.getElementById(location.hash.slice(1));
  if (target === null) return;
  if (target.closest('[hidden]')) {
    field.value = '';
    filter('');
  }
  target.closest('details')?.toggleAttribute('open', true);
  target.scrollIntoView();
}

/** On the reference page: serves the filter, and opens the entry that the URL names. */
function startReferenceFilter(): void {
  const field = document.querySelector<HTMLInputElement>('#filter');
  if (field === null) return;
  field.addEventListener('input', () => filter(field.value));
  addEventListener('hashchange', () => openTarget(field));
  openTarget(field);
}

// The examples of the reference page get the address at which the browser reaches the orderer.
addEventListener('DOMContentLoaded', () => {
  const base = new URL('.', location.origin + location.pathname).href.replaceAll("'", '%27');
  for (const place of document.querySelectorAll('.base-url')) place.textContent = base.slice(0, -1);
  startReferenceFilter();
});
