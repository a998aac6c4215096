/** Reads the settings of a systemd unit, as far as the units of `deploy/systemd/` need it. */

/** The values of all lines with this name. */
export function valuesOf(unit: string, name: string): string[] {
  const lines = unit.replaceAll('\\\n', ' ').split('\n');
  return lines.flatMap((line) => (line.startsWith(`${name}=`) ? line.slice(name.length + 1) : []));
}

/** The program of `ExecStart`, and its arguments. */
export function commandOf(unit: string): string[] {
  const words = valuesOf(unit, 'ExecStart')[0]!.match(/'[^']*'|\S+/g)!;
  return words.map((word) => word.replace(/^'(.*)'$/, '$1').replaceAll('$$', () => '$'));
}
