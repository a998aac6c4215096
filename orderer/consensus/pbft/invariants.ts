/** Invariants that hold after every step. A violation ends the process. */
import type { Replica } from './state.ts';

export function assert(condition: boolean, invariant: string): asserts condition {
  if (!condition) throw new Error(`broken invariant: ${invariant}`);
}

export function checkInvariants(state: Replica): void {
  const {
    lowWatermark,
    certified,
    assembled,
    decided,
    config,
    stableCheckpoint,
    newestCheckpoint,
    timers,
  } = state;
  assert(lowWatermark <= certified, 'the low watermark is at most `certified`');
  assert(certified <= assembled, 'only assembled sequences are certified');
  assert(assembled <= decided, 'only decided sequences are assembled');
  assert(decided <= lowWatermark + config.window, 'decisions are within the window');
  assert(decided <= state.accepted, 'decided sequences count as accepted');
  assert(stableCheckpoint.sequence === lowWatermark, 'the low watermark has a certificate');
  assert(
    newestCheckpoint.sequence >= lowWatermark,
    'the newest checkpoint is not below the watermark',
  );
  assert(state.view <= state.requestedView, 'the requested view is not below the current one');
  assert(
    state.suspectedView <= state.requestedView,
    'no view above the requested one is suspected',
  );
  assert(state.chosenAbove <= state.chosenTo, 'the choices of a new-view are contiguous');
  assert(state.uncertifiedBytes >= 0, 'payload bytes are subtracted once');
  assert(timers.voteRound >= 0 && timers.doublings >= 0, 'timers are not negative');
}
