/** Passes a frame from another orderer to the stage that handles its kind. */
import { readSignatures } from '../blocks/signature-frames.ts';
import { frameKinds, logFrameKind } from '../encoding/frame-kinds.ts';
import type { PeerId } from '../transport/transport.ts';
import type { ChannelDependencies } from './dependencies.ts';
import type { Stages } from './stages.ts';

/** False if no correct orderer would send this frame. */
export function dispatchFrame(
  { payload, blocks, peers, catchUp, replica }: Stages,
  { store, epoch, onLogFrame, onSummaryFrame }: ChannelDependencies,
  peer: PeerId,
  kind: number,
  bytes: Uint8Array,
): boolean {
  switch (kind) {
    case frameKinds.payloadRequest:
    case frameKinds.payloadResponse:
      return payload.onFrame(peer, kind, bytes);
    case frameKinds.blockSignature: {
      const outcome = blocks.certification.onSignature(peer, bytes);
      // The peer lacks the certificate of a block that is in this ledger.
      if (outcome === 'request') {
        const request = Uint8Array.from(bytes);
        catchUp.serve(peer, kind, () => readSignatures(request, store, epoch.config.consenters));
      }
      return outcome !== 'malformed';
    }
    case frameKinds.signatureDemand:
      return blocks.certification.demand.onFrame(peer, bytes);
    case frameKinds.echo:
      return replica.roundTimer.onFrame(peer, bytes);
    case frameKinds.statement:
      return peers.equivocationDetector.onStatementFrame(peer, bytes);
    case logFrameKind:
      return onLogFrame(peer, bytes);
    case frameKinds.summary:
      return onSummaryFrame(peer, bytes);
    default:
      // Catch-up returns undefined for a kind that is not its own. All remaining kinds are the protocol's.
      return catchUp.onFrame(peer, kind, bytes) ?? replica.onFrame(peer, kind, bytes);
  }
}
