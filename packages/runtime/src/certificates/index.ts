export {
  type Authority,
  createAuthority,
  createKey,
  openAuthority,
  type SignedCertificate,
  type SignRequest,
  selfSign,
} from "./authority.ts";
