/** Invariants that hold after every step. A violation ends the process. */
import type { Sequence } from '../types.ts';
import type { SharedState } from './state.ts';

export function assert(condition: boolean, invariant: string): asserts condition {
  if (!condition) throw new Error(`broken invariant: ${invariant}`);
}

/** Call before a sequence in the window gets its slot, which takes the place of the one that is a window below. */
export function checkSlotIsUnused(
  { slots, config, lowWatermark }: SharedState,
  sequence: Sequence,
): void {
  const replaced = slots[sequence % config.window]?.sequence ?? 0;
  assert(replaced <= lowWatermark, 'a slot is reused only after a checkpoint has passed it');
}

export function checkInvariants(state: SharedState): void {
  const broken = findBrokenInvariant(state);
  if (broken !== undefined) assert(false, broken);
}

/** Plain comparisons: a call of `assert` for each made an eighth of all calls in the core. */
function findBrokenInvariant(state: SharedState): string | undefined {
  const { lowWatermark, certified, assembled, decided, requestedView, transferTarget, timers } =
    state;
  if (lowWatermark > certified) return 'the low watermark is at most `certified`';
  if (certified > assembled) return 'only assembled sequences are certified';
  if (assembled > decided) return 'only decided sequences are assembled';
  if (decided > lowWatermark + state.config.window) return 'decisions are within the window';
  if (decided > state.accepted) return 'decided sequences count as accepted';
  if (state.stableCheckpoint.sequence !== lowWatermark)
    return 'the low watermark has a certificate';
  if (state.newestCheckpoint.sequence < lowWatermark)
    return 'the newest checkpoint is not below the watermark';
  if (transferTarget > 0 && transferTarget <= decided)
    return 'a state transfer leads beyond the decisions';
  if (state.view > requestedView) return 'the requested view is not below the current one';
  if (state.uncertifiedBytes < 0) return 'payload bytes are subtracted once';
  if (timers.measuredTimeout < 0 || timers.doublings < 0) return 'timers are not negative';
  return undefined;
}

export function unreachable(value: never): never {
  throw new Error(`unknown kind of input or message: ${JSON.stringify(value)}`);
}
