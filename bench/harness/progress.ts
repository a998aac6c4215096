/** A progress line on the terminal. Prints nothing if standard error is not a terminal. */

const output = process.stderr;

export function showProgress(text: string): void {
  if (output.isTTY) output.write(`\r\x1b[K${text}`);
}

/** Removes the line. */
export function clearProgress(): void {
  showProgress('');
}
