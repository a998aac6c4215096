/** The size of PBFT's vote board. `Epoch.board` replaces this file. */
export function boardRegisters(n: number, window: number): number {
  return (2 + n) * window;
}
