/** An equivocation detector for tests that do not need one. */
import { EquivocationDetector } from '../../orderer/evidence/equivocation.ts';

export function noopEquivocationDetector(): EquivocationDetector {
  return new EquivocationDetector(
    [],
    {},
    {
      areOfEpoch: () => true,
      onEquivocation: () => undefined,
      broadcast: () => undefined,
    },
  );
}
