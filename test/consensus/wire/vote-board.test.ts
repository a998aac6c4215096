import t from 'tap';
import { voteCodec } from '../../../orderer/consensus/pbft/wire/votes.ts';
import { RegisterVersions, VoteBoard } from '../../../orderer/consensus/vote-board.ts';
import { registerBytes } from '../../../rdma-binding/interface.ts';
import {
  boardRegisters,
  decodeRegister,
  encodeRegister,
  type Register,
  registerIndex,
} from '../../support/pbft.ts';

const digest = 'ab'.repeat(32);
const window = 256;
const registers: Register[] = [
  { kind: 'prepare', view: 7, sequence: 300, digest },
  { kind: 'commit', view: 7, sequence: 300, digest },
  { kind: 'attest', origin: 3, incarnation: 2, number: 5, digest },
];

t.test('vote board: a register is decoded as it was encoded, at its own index', async (t) => {
  const indexes = registers.map((register) => registerIndex(window, register));
  t.strictSame(indexes, [44, 256 + 44, 5 * 256 + 5]);
  t.ok(indexes.every((index) => index < boardRegisters(4, window)));
  for (const register of registers) {
    const bytes = encodeRegister(register);
    t.equal(bytes.length, 48);
    t.strictSame(decodeRegister(window, registerIndex(window, register), bytes), register);
  }
});

t.test('vote board: a register at another index is invalid', async (t) => {
  for (const register of registers) {
    const index = registerIndex(window, register);
    for (const otherIndex of [index + 1, (index + window) % boardRegisters(4, window)]) {
      const decoded = decodeRegister(window, otherIndex, encodeRegister(register));
      t.notSame(decoded, register);
      if (register.kind !== 'attest') t.equal(decoded, undefined);
    }
  }
  t.equal(decodeRegister(window, 0, new Uint8Array(48)), undefined, 'an empty register');
});

t.test('vote board: a register is replaced only by a newer one (S29 R44)', async (t) => {
  const versions = new RegisterVersions(boardRegisters(4, window));
  t.ok(versions.tryAdvance(1, 1, 3));
  t.ok(versions.tryAdvance(1, 1, 3), 'the same again');
  t.notOk(versions.tryAdvance(1, 1, 2));
  t.ok(versions.tryAdvance(1, 257, 0), 'a higher sequence in a lower view');
  t.notOk(versions.tryAdvance(1, 1, 9));
  versions.reset();
  t.ok(versions.tryAdvance(1, 1, 9), 'after a reconnect');
});

t.test('vote board: PBFT fits the registers of the transport', async (t) => {
  t.equal(voteCodec.registerBytes, registerBytes);
});

t.test(
  'vote board: attestations follow the sections of any protocol, in its register size',
  async (t) => {
    const board = new VoteBoard({ sections: 1, registerBytes: 96 }, 4, window);
    const attestation = { kind: 'attest', origin: 0, incarnation: 2, number: 5, digest } as const;
    const index = board.attestationIndex(attestation);
    const bytes = board.encodeAttestation(attestation);
    t.strictSame([board.registerCount, index, bytes.length], [5 * window, window + 5, 96]);
    t.strictSame([board.isVote(window - 1), board.isVote(window)], [true, false]);
    t.strictSame(board.decodeAttestation(index, bytes), attestation);
  },
);
