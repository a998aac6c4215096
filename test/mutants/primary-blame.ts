/** Bugs by which a liar slows the order unpunished, or has a correct primary blamed. */
import type { Mutant } from './mutant.ts';

export const primaryBlameBugs: readonly Mutant[] = [
  {
    id: 'M490',
    bug: 'V5: waits half a millisecond for each envelope, however fast a verification is',
    file: 'orderer/payload/verification-schedule',
    was: 'slownessMax * this.#durationsMs[sizeClassOf(batch)]',
    becomes: 'Infinity',
    also: [
      {
        file: 'orderer/payload/verification-schedule',
        was: 'passedOver.add(replica);',
        becomes: ';',
      },
    ],
    tests: ['simulation/primary-blame'],
  },
  {
    id: 'M491',
    bug: 'V5: lets a late attestation excuse a verifier',
    file: 'orderer/payload/verification-schedule',
    was: '!this.#isWaitOver(plan, 0, timers.nowMs())',
    becomes: 'true',
    tests: ['payload/verification-schedule'],
  },
  {
    id: 'M492',
    bug: 'V6: keeps a share of the block for origins that are idle',
    file: 'orderer/consensus/shared/due-batches',
    was: 'Math.max(2, busyOrigins.length)',
    becomes: 'config.n',
    tests: ['simulation/primary-blame'],
  },
  {
    id: 'M493',
    bug: 'V7: blames the primary for any ready batch, and fetches offered ones into a small account, in any order',
    file: 'orderer/payload/batch-receiver',
    was: 'isAttested ?',
    becomes: 'false ?',
    also: [
      {
        file: 'orderer/channel/ticks',
        was: 'stages.payload.life.findUnacknowledged()',
        becomes: 'undefined',
      },
      {
        file: 'orderer/payload/batch-fetcher',
        was: 'offers.sort(',
        becomes: 'offers.toSorted(',
      },
      {
        file: 'orderer/payload/batch-life',
        was: 'this.#store.moveToOriginAccount(stored);',
        becomes: '',
      },
    ],
    tests: ['simulation/primary-blame'],
  },
  {
    id: 'M494',
    bug: 'does not tell the core which batches are unacknowledged',
    file: 'orderer/channel/ticks',
    was: 'stages.payload.life.findUnacknowledged()',
    becomes: 'undefined',
    tests: ['simulation/primary-blame'],
  },
  {
    id: 'M495',
    bug: 'counts an unacknowledged batch as pending work',
    file: 'orderer/consensus/shared/primary-watch',
    was: ' || !isProgressOwed',
    becomes: '',
    tests: ['consensus/due-batches'],
  },
  {
    id: 'M496',
    bug: 'attests no late batch that is in a proposal',
    file: 'orderer/payload/batch-life',
    was: 'if (isLate(stored))',
    becomes: 'if (isLate(stored) && !this.#dependencies.port.isProposed(stored.batch.reference))',
    tests: ['simulation/primary-blame'],
  },
  {
    id: 'M497',
    bug: 'keeps the deadline of a batch that an earlier one overtakes',
    file: 'orderer/consensus/shared/batch-pool',
    was: 'restartDueTime(queue[--index])',
    becomes: '--index',
    tests: ['consensus/due-batches'],
  },
  {
    id: 'M498',
    bug: 'proposes a config that may be valid by its own clock only',
    file: 'orderer/payload/batch-verifier',
    was: 'this.#countHolders(batch) >= acknowledgementsMin(faultModel)',
    becomes: 'true',
    tests: ['payload/batch-life'],
  },
  {
    id: 'M499',
    bug: 'asks one faulty holder after the other as the primary',
    file: 'orderer/payload/batch-fetcher',
    was: '? this.#liarsMax : 1',
    becomes: '? 1 : 1',
    tests: ['payload/batch-fetcher'],
  },
];
