/**
 * Runs in each page before its first paint: corrects the URL of the dashboard, sets the theme, and
 * serves the buttons of `layout.ts` and the filter of the reference. The pages that the server writes
 * have no other script.
 */
import { startReferenceFilter } from './reference-filter.ts';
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

// The examples of the reference page get the address at which the browser reaches the orderer.
addEventListener('DOMContentLoaded', () => {
  const base = new URL('.', location.origin + location.pathname).href.replaceAll("'", '%27');
  for (const place of document.querySelectorAll('.base-url')) place.textContent = base.slice(0, -1);
  startReferenceFilter();
});
