/**
 * Names under which released versions exported the types of `json-types.ts`. For applications that
 * import them; the project itself uses the new names.
 */
export type {
  BlockJson as BlockAnswer,
  CertificateJson as CertificateAnswer,
  ChainJson as ChainAnswer,
  CheckJson as CheckAnswer,
  ClusterJson as ClusterAnswer,
  FullTransactionJson as FullTransactionAnswer,
  HeaderJson as HeaderAnswer,
  HealthJson as HealthAnswer,
  ItemJson as ItemAnswer,
  MemberJson as MemberAnswer,
  PlaceJson as PlaceAnswer,
  ProblemJson as ProblemAnswer,
  SignatureJson as SignatureAnswer,
  TransactionJson as TransactionAnswer,
} from './formats/json-types.ts';
