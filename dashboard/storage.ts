/** Values that the browser keeps. It may refuse to: a value then lasts until the page is reloaded. */
import { attempt } from '../base/attempt.ts';

type Area = 'localStorage' | 'sessionStorage';

const unstored = new Map<string, string | undefined>();

export function readStored(area: Area, name: string): string | undefined {
  if (unstored.has(name)) return unstored.get(name);
  return attempt(() => window[area].getItem(`verbatim.${name}`)) ?? undefined;
}

/** `undefined` removes the value. */
export function writeStored(area: Area, name: string, value: string | undefined): void {
  try {
    if (value === undefined) window[area].removeItem(`verbatim.${name}`);
    else window[area].setItem(`verbatim.${name}`, value);
  } catch {
    unstored.set(name, value);
  }
}
