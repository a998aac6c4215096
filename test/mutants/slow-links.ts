/** Bugs by which a source that is correct but slow never delivers. */

import type { Mutant } from './mutant.ts';

export const slowLinkBugs: readonly Mutant[] = [
  {
    id: 'M840',
    bug: 'repeats its requests to a slow source at a fixed interval',
    file: 'orderer/catch-up/source-record',
    was: 'this.#slowness * timeoutTicks',
    becomes: 'timeoutTicks',
    tests: ['catch-up/download'],
  },
  {
    id: 'M841',
    bug: 'asks a slow source for more than it can send in time',
    file: 'orderer/catch-up/source-record',
    was: ' / this.#slowness',
    becomes: '',
    tests: ['catch-up/download'],
  },
  {
    id: 'M842',
    bug: 'lets a failed request end the pause for invalid blocks',
    file: 'orderer/catch-up/source-record',
    was: 'Math.max(this.#pauseTicks,',
    becomes: 'Math.max(0,',
    tests: ['catch-up/download'],
  },
  {
    id: 'M843',
    bug: 'lets unconfirmed blocks void the response of a slow source',
    file: 'orderer/catch-up/download',
    was: 'rival !== undefined',
    becomes: 'false',
    tests: ['catch-up/download'],
  },
  {
    id: 'M844',
    bug: 'fills a slow link with copies of a damaged block',
    file: 'orderer/catch-up/block-repair',
    was: '2 * source.timeoutTicks',
    becomes: 'source.timeoutTicks',
    tests: ['catch-up/block-repair'],
  },
  {
    id: 'M845',
    bug: 'gives up a proved skip because another one is being written',
    file: 'orderer/reconfiguration/pruned-gap',
    was: 'while (this.isSkipping)',
    becomes: 'if (this.isSkipping) return; while (false)',
    tests: ['reconfiguration/pruned-gap'],
  },
  {
    id: 'M846',
    bug: 'ignores a batch that arrives after its offer was given up',
    file: 'orderer/payload/batch-receiver',
    was: "if (this.#receive(peer, received, 'response')",
    becomes:
      "if (!this.#parts.fetcher.isBusy && peer !== received.reference.origin || this.#receive(peer, received, 'response')",
    tests: ['payload/batch-receiver'],
  },
  {
    id: 'M847',
    bug: 'gives the witnesses of a block a fixed time',
    file: 'orderer/reconfiguration/fetch-guard',
    was: '2 * neededMs',
    becomes: '0',
    tests: ['reconfiguration/fetch-guard'],
  },
  {
    id: 'M940',
    bug: 'reads whole blocks from the witnesses and in the search for an anchor',
    file: 'orderer/reconfiguration/anchor-search',
    was: 'chain.headers?.(from, from + count)',
    becomes: 'undefined',
    tests: ['api/client'],
  },
  {
    id: 'M941',
    bug: 'asks the slowest source for many blocks of unknown size',
    file: 'orderer/catch-up/source-record',
    was: 'pieceBlocksMax : 1',
    becomes: 'pieceBlocksMax : pieceBlocksMax',
    tests: ['catch-up/download'],
  },
];
