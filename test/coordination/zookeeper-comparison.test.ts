/**
 * The same random requests go to a ZooKeeper and to a gateway. Codes, bodies, zxids and the order of
 * events and replies must be equal; only times and the IDs of sessions may differ.
 * `VERBATIM_COMPARISON_SEEDS=400` runs more seeds.
 *
 * The deliberate differences from ZooKeeper 3.8.0, which the requests avoid or the comparison allows:
 *
 * - An unknown opcode gets −6, and the connection stays. `check` works outside a `multi`, too.
 * - Children, ephemeral nodes and the deletions at the end of a session are sorted.
 * - `create2` in a `multi` returns a Stat. Flags that contradict the opcode `createTtl` get −8.
 * - A null path, an unknown mode of `addWatch` and TTL flags without a TTL get −8, not −5.
 * - `reconfig` always gets −123, and takes no zxid.
 * - A client may have several kinds of watch on a path, and removes each by its type, as in 3.9.
 * - Events of lasting watches need the permission to read, as from 3.8.4 on and in Debian's build;
 *   those of one-time watches do not. A session that is closed has no identities for its last events.
 * - A ping is answered at once, and `auth` in its turn, with the last zxid in place of 0.
 * - The scheme `x509` is valid without TLS. The empty path is no name of the root.
 * - A write that frees bytes is allowed above a hard quota.
 *
 * Faults of ZooKeeper 3.8.0 that a gateway does not have:
 *
 * - `checkWatches` finds the watches of other clients, and answers −5 for a relative path.
 * - The quota is checked without the earlier parts of a `multi` and without writes in progress.
 * - Writes that follow a `setAcl` without waiting for its reply may be checked against the old ACL.
 * - The cache of replies returns old statistics of a quota.
 * - Characters beyond U+FFFF are garbled in replies and events.
 */
import t from 'tap';
import { RandomRun } from './comparison/random-run.ts';
import { ServerSessions } from './comparison/server-sessions.ts';
import { serverScript, skipReason, startReference, superDigest } from './installed-zookeeper.ts';
import { MemoryChain } from './memory-chain.ts';
import { startGateway } from './service.ts';

const seedCount = Number(process.env['VERBATIM_COMPARISON_SEEDS'] ?? 8);
const stepsPerSeed = 400;

t.test(
  'gateway: answers random requests of several sessions as ZooKeeper does',
  { skip: skipReason(serverScript) },
  async (t) => {
    const options = { superDigest, reapIntervalMs: 24 * 3_600_000 };
    const zookeeper = new ServerSessions((await startReference(t)).ports[0]!);
    const gateway = new ServerSessions((await startGateway(t, new MemoryChain(), options)).port);
    t.teardown(() => {
      for (const server of [zookeeper, gateway]) server.close();
    });
    const seen = new Set<string>();
    let requestCount = 0;
    for (let seed = 1; seed <= seedCount; seed++) {
      const run = new RandomRun(zookeeper, gateway, seed);
      await run.play(stepsPerSeed);
      // The trees may differ from here on.
      if (!t.strictSame(run.differences, [], `seed ${seed}`)) return;
      for (const frame of run.frames) seen.add(frame.split(' ', 2).join(' '));
      requestCount += run.requestCount;
    }
    t.comment(`${requestCount} requests`);
    const codes = [0, -8, -101, -102, -103, -108, -110, -111, -114, -115, -121, -125];
    const due = [...codes.map((code) => `code ${code}`), ...[1, 2, 3, 4].map((n) => `event ${n}`)];
    t.strictSame(
      due.filter((kind) => !seen.has(kind)),
      [],
      'the requests have caused each code and each event',
    );
  },
);
