/**
 * Checks that a history of one register is linearizable, with the search of Wing and Gong and Lowe's
 * cache (G. Lowe: Testing for Linearizability, 2017), as Knossos and Porcupine do. It uses only what
 * clients have seen, and no zxids.
 */

export type RegisterValue = { readonly data: string; readonly version: number };

export type RegisterCall = {
  readonly calledAt: number;
  readonly returnedAt: number;
} & (
  | ({ readonly kind: 'read' } & RegisterValue)
  /** `expected`: −1 for any version. `version`: the new one, or −1 if the write has failed. */
  | ({ readonly kind: 'write'; readonly expected: number } & RegisterValue)
);

/** The value after the call; undefined if it cannot have had its result with this value. */
function step(value: RegisterValue, call: RegisterCall): RegisterValue | undefined {
  if (call.kind === 'read')
    return call.data === value.data && call.version === value.version ? value : undefined;
  const succeeds = call.expected === -1 || call.expected === value.version;
  if (call.version !== (succeeds ? value.version + 1 : -1)) return undefined;
  return succeeds ? call : value;
}

export function isLinearizable(history: readonly RegisterCall[], initial: RegisterValue): boolean {
  const calls = history.toSorted((a, b) => a.calledAt - b.calledAt);
  const visited = new Set<string>();
  // All calls before `next` are linearized, apart from those in `open`.
  const stack = [{ value: initial, next: 0, open: [] as number[] }];
  for (let state = stack.pop(); state !== undefined; state = stack.pop()) {
    let { next } = state;
    const open = [...state.open];
    let firstReturn = Math.min(...open.map((index) => calls[index]!.returnedAt));
    for (; next < calls.length && calls[next]!.calledAt <= firstReturn; next++) {
      open.push(next);
      firstReturn = Math.min(firstReturn, calls[next]!.returnedAt);
    }
    if (open.length === 0) return true;
    for (const index of open) {
      const value = step(state.value, calls[index]!);
      const rest = open.filter((other) => other !== index);
      const key = `${next} ${rest} ${value?.version} ${value?.data}`;
      if (value === undefined || visited.has(key)) continue;
      visited.add(key);
      stack.push({ value, next, open: rest });
    }
  }
  return false;
}
