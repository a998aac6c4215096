/** What `rdma-transport.ts` keeps of each peer, connected or not. */
import { registerBytes } from '../../rdma-binding/interface.ts';
import { FrameReader, type FrameWriter } from './frames.ts';
import type { RendezvousBuffer } from './rendezvous.ts';

export class PeerState {
  /** This orderer's registers at the peer, written again after a reconnect. */
  readonly registers: Uint8Array;
  readonly isRegisterWritten: Uint8Array;
  frameWriter: FrameWriter | undefined;
  frameReader = new FrameReader();
  rendezvous: RendezvousBuffer | undefined;
  /** True if the receiver was last told that the peer is connected. */
  isReportedConnected = false;

  constructor(registerCount: number) {
    this.registers = new Uint8Array(registerCount * registerBytes);
    this.isRegisterWritten = new Uint8Array(registerCount);
  }

  keepRegister(register: number, bytes: Uint8Array): void {
    this.registers.set(bytes, register * registerBytes);
    this.isRegisterWritten[register] = 1;
  }
}
