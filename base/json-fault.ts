/**
 * Locates the mistake in a JSON file that was edited by hand. The messages of `JSON.parse` often have no
 * position, and they quote the text, which may be a secret in the wrong file.
 */

/** Such as `line 3, column 1`, for a text that `JSON.parse` rejects. */
export function locateJsonFault(json: string): string {
  // The longest beginning that a valid text can have.
  let [valid, invalid] = [0, json.length + 1];
  while (invalid - valid > 1) {
    const length = (valid + invalid) >> 1;
    if (canContinue(json.slice(0, length))) valid = length;
    else invalid = length;
  }
  const lines = json.slice(0, valid).split('\n');
  return `line ${lines.length}, column ${(lines.at(-1) as string).length + 1}`;
}

function canContinue(beginning: string): boolean {
  try {
    JSON.parse(beginning);
    return true;
  } catch (error) {
    const { message } = error as Error;
    if (message.endsWith('is not valid JSON')) return false;
    const position = /JSON at position (\d+)/.exec(message)?.[1];
    return position === undefined || Number(position) >= beginning.length;
  }
}
