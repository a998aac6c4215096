/** M93–M109: each omits one check that confines a peer to the memory granted to it. */
import type { Mutant } from './mutant.ts';

const providers = 'rdma-binding/native/providers';
const regionTable = 'rdma-binding/native/rdma/region-table.h';
const memory = 'rdma-binding/native/memory';

export const omittedGuards: readonly Mutant[] = [
  {
    id: 'M93',
    bug: 'tcp: accepts any key for a region',
    file: regionTable,
    was: 'token.key != key || token.rights != rights',
    becomes: 'token.rights != rights',
  },
  {
    id: 'M94',
    bug: 'tcp: ignores whether a region may be read or written',
    file: regionTable,
    was: 'token.key != key || token.rights != rights',
    becomes: 'token.key != key',
  },
  {
    id: 'M95',
    bug: 'tcp: does not check the bounds of a region',
    file: regionTable,
    was: 'return isInside ? &entry : nullptr;',
    becomes: 'return isInside ? &entry : &entry;',
  },
  {
    id: 'M96',
    bug: 'tcp: permits access after it was revoked',
    file: `${providers}/tcp/endpoint.cc`,
    was: 'return isFenced_ ? nullptr : ',
    becomes: 'return ',
  },
  {
    id: 'M97',
    bug: 'tcp: accepts a record without a valid tag',
    file: `${providers}/tcp/framed-socket.cc`,
    was: 'if (opener_ && !opener_->open(record)) return Next::broken;',
    becomes: 'if (opener_) opener_->open(record);',
  },
  {
    id: 'M98',
    bug: 'tcp: accepts a record of any length',
    file: `${providers}/tcp/framed-socket.cc`,
    was: 'if (length > recordBytesMax_ + overhead()) return Next::broken;',
    becomes: '',
  },
  {
    id: 'M99',
    bug: 'shm: lets a peer truncate a segment',
    file: `${providers}/shm/segment.cc`,
    was: 'F_SEAL_SHRINK | F_SEAL_GROW | (',
    becomes: 'F_SEAL_GROW | (',
  },
  {
    id: 'M100',
    bug: 'shm: lets a peer with read access open the memory for writing',
    file: `${providers}/shm/segment.cc`,
    was: 'rights == Rights::read ? sealFutureWrite : 0',
    becomes: '0',
  },
  {
    id: 'M101',
    bug: 'shm: does not revoke access',
    file: `${providers}/shm/segment.cc`,
    was: 'if (memory_ == nullptr) return;',
    becomes: 'return;',
  },
  {
    id: 'M102',
    bug: 'accepts a ring record above the maximum length',
    file: `${memory}/ring.cc`,
    was: 'header.length <= recordBytesMax(ringId_) &&',
    becomes: '',
  },
  {
    id: 'M103',
    bug: 'accepts a ring record without a valid MAC',
    file: `${memory}/ring.cc`,
    was: 'if (!mac_.verify(asBytes(macInputOf(header, hash1, hash2)), header.tag)) return false;',
    becomes: '',
  },
  {
    id: 'M104',
    bug: 'accepts credit for data that was never written',
    file: `${memory}/ring.cc`,
    was: 'if (consumed < consumed_ || consumed > written_) return false;',
    becomes: '',
  },
  {
    id: 'M105',
    bug: 'does not limit wake-ups without data',
    file: `${memory}/link.cc`,
    was: 'hadRoom && --errorBudget_ < 0 ? DisconnectReason::noise : DisconnectReason::none',
    becomes: 'DisconnectReason::none',
  },
  {
    id: 'M106',
    bug: 'does not disconnect a peer without heartbeats',
    file: `${memory}/link.cc`,
    was: 'missedHeartbeats_ > missedHeartbeatsMax ?',
    becomes: 'false ?',
  },
  {
    id: 'M107',
    bug: 'does not limit unauthenticated connections',
    file: 'orderer/transport/pending-connections',
    was: 'if (incoming.length >= incomingMax)',
    becomes: 'if (false)',
  },
  {
    id: 'M108',
    bug: 'grants memory to a peer with an invalid proof',
    file: 'orderer/transport/pending-connections',
    was: 'handshake.verifyProof(bytes) && ',
    becomes: 'handshake.verifyProof(bytes), ',
  },
  {
    id: 'M109',
    bug: 'lets a banned peer reconnect at once',
    file: 'orderer/transport/connections',
    was: 'performance.now() >= this.#peers[id].blockedUntil',
    becomes: 'true',
  },
];
