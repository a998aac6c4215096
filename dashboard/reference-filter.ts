/** On the reference page: the filter, and opening the entry that the URL names. */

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

export function startReferenceFilter(): void {
  const field = document.querySelector<HTMLInputElement>('#filter');
  if (field === null) return;
  field.addEventListener('input', () => filter(field.value));
  addEventListener('hashchange', () => openTarget(field));
  openTarget(field);
}
