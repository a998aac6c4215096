/** The API of an orderer, as far as the chain follower and the history check of another one read it. */
import type { Store } from '../../ledger/store-interface.ts';
import type { RemoteChain } from '../../orderer/reconfiguration/chain-follower.ts';
import type { SimulatedCluster } from './simulated-cluster.ts';
import type { SimulatedOrderer } from './simulated-orderer.ts';

/** The answers of the API, by the names that the unscripted adversary has for them. */
export const servedKinds = ['servedChain', 'servedBlocks', 'servedSummary'] as const;

export type Query<Answer extends object> = {
  readonly kind: (typeof servedKinds)[number];
  readonly read: (store: Store) => Promise<Answer>;
};

/** After this time a request without an answer fails, as in the product. */
const responseTimeoutMs = 30_000;

async function readBlocks(store: Store, from: number, countMax: number) {
  const reads = Array.from({ length: Math.min(countMax, store.height - from) }, (_, i) =>
    store.block(from + i),
  );
  const blocks: Uint8Array[] = [];
  for (const found of await Promise.all(reads)) {
    if (found.kind !== 'block') break;
    blocks.push(found.bytes);
  }
  return { blocks };
}

/** `isBlocked`: all requests fail. */
export function openPublicChain(
  cluster: SimulatedCluster,
  reader: SimulatedOrderer,
  sourceId: number,
  isBlocked = false,
): RemoteChain {
  const { random, profile, orderers } = cluster;
  const source = orderers[sourceId] as SimulatedOrderer;
  const request = <Answer extends object>(query: Query<Answer>): Promise<Answer> =>
    new Promise((resolve, reject) => {
      reader.schedule(2 * random.network.between(0, profile.travelMs), () => {
        const store = source.servedStore;
        if (store === undefined || isBlocked || !cluster.hasLink(reader.id, sourceId)) {
          reject(new Error('orderer is down'));
          return;
        }
        const { adversary } = source;
        reader.schedule(responseTimeoutMs, () => reject(new Error('no response')));
        query.read(store).then((answer) => {
          if (adversary === undefined) resolve(answer);
          else adversary.serve(reader.id, query, answer, resolve).catch(reject);
        }, reject);
      });
    });
  const chain = {
    name: `${sourceId}`,
    oldest: 0,
    async height() {
      const read = async ({ height, oldest }: Store) => ({ height, oldest });
      const { height, oldest } = await request({ kind: 'servedChain', read });
      chain.oldest = oldest;
      return height;
    },
    async blocks(from: number, countMax: number) {
      cluster.countEvent('chain followed');
      const read = (store: Store) => readBlocks(store, from, countMax);
      // The reader may keep or change the memory of an answer.
      return (await request({ kind: 'servedBlocks', read })).blocks.map((block) =>
        Uint8Array.from(block),
      );
    },
    async configs(after: number) {
      const read = async (store: Store) => {
        const next = source.epochs?.configs.upTo(store.height).find(({ block }) => block > after);
        return next === undefined ? { blocks: [] } : readBlocks(store, next.block, 1);
      };
      const { blocks } = await request({ kind: 'servedBlocks', read });
      return blocks.map((block) => Uint8Array.from(block));
    },
    async summary(above: number, offset: number) {
      const read = async () => ({
        piece: source.epochs?.summaries.readPiece(above, offset) ?? new Uint8Array(0),
      });
      return Uint8Array.from((await request({ kind: 'servedSummary', read })).piece);
    },
    close: () => {},
  };
  return chain;
}
