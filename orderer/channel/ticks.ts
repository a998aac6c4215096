/** Tells the stages of a channel that time has passed. They count their timeouts in ticks. */
import { isSuspension } from '../consensus/config.ts';
import type { Stages } from './stages.ts';

/** True while a stage has work that depends on ticks. */
export function needsTicks(stages: Stages): boolean {
  const { consensus, pool, payload, blocks, catchUp, epochHandover, carriers, admission } = stages;
  return (
    !consensus.isIdle ||
    pool.openBatch.count > 0 ||
    stages.signing.chain.isBusy ||
    stages.signing.messages.isBusy ||
    [payload, blocks, catchUp, epochHandover, carriers, admission].some(({ isBusy }) => isBusy)
  );
}

export function tickStages(stages: Stages, missedTicks: number): void {
  const { peers, blocks } = stages;
  const { epoch, clock, counter } = stages.dependencies;
  const connected = epoch.config.consenters.map((_, peer) => peers.isReachable(peer));
  const { diskTicks, roundTicks } = measureDelays(stages, missedTicks);
  const clockMs = clock();
  stages.replica.input({
    kind: 'tick',
    clock: clockMs,
    missedTicks,
    connected,
    diskTicks,
    roundTicks,
    unacknowledged: stages.payload.life.findUnacknowledged(),
    lacksCounter: counter?.problem !== undefined,
  });
  stages.payload.tick();
  stages.catchUp.tick();
  if (stages.deliver.hasReaders) blocks.certification.demand.demandAllBlocks();
  blocks.certification.tick(clockMs);
  peers.equivocationDetector.tick();
  stages.pool.openBatch.ageTicks++;
  stages.admission.tick();
  stages.carriers.tick();
  stages.advanceStatistics();
}

/** How slow this replica's disk, counter or key, and the other replicas are. That lengthens the view timeout. */
function measureDelays(
  { replica, consensus, signing, options, dependencies: { journal } }: Stages,
  missedTicks: number,
): { diskTicks: number; roundTicks: number } {
  const { tickMs, viewTimeoutTicks } = options;
  if (isSuspension(options, missedTicks)) {
    // A suspension of this process would otherwise lengthen the timeout for minutes.
    journal.discountPause(missedTicks * tickMs);
    replica.roundTimer.reset();
  }
  replica.roundTimer.tick(1 + missedTicks, 4 * consensus.waitingTicks >= viewTimeoutTicks);
  const callTicks = Math.max(
    replica.takeCounterTicks(),
    signing.chain.tick(),
    signing.messages.tick(),
  );
  // A counter or a key's device that has hung once is not that slow.
  const deviceTicks = Math.min(callTicks, viewTimeoutTicks);
  const diskTicks = Math.max(Math.floor(journal.waitMs / tickMs), deviceTicks);
  return { diskTicks, roundTicks: replica.roundTimer.roundTicks };
}
