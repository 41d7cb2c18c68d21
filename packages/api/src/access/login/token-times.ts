// Checks the time claims of a login JWT. The rules are Nomad's, which differ from those of the JWT libraries.
import { parseDuration } from "@steppe/model";
import type { AclAuthMethodConfig } from "@steppe/proto";

/** Unix seconds. Zero counts as missing. */
interface TokenTimes {
  readonly iat?: number | undefined;
  readonly nbf?: number | undefined;
  readonly exp?: number | undefined;
}

/** A clock tolerance that disables a library's time checks, except that the claims must still be numbers. */
export const ANY_TIME_S: number = Number.MAX_SAFE_INTEGER;

const CLOCK_SKEW_S = 60;
/** The lifetime of a token that states only its start or only its end. */
const IMPLIED_LIFETIME_S = 150;
export const ID_TOKEN_NOT_BEFORE_SKEW_S = 300;

const EXPIRED = "invalid expiration time (exp) claim: token is expired";
const NOT_YET_VALID = "invalid not before (nbf) claim: token not yet valid";
const FROM_THE_FUTURE = "invalid issued at (iat) claim: token issued in the future";

/**
 * Throws unless a JWT auth method accepts these times now. Only `ClockSkewLeeway` extends a time that the token states;
 * `NotBeforeLeeway` and `ExpirationLeeway` serve only to derive a start or end that the token lacks.
 */
export function checkLoginTimes(times: TokenTimes, config: AclAuthMethodConfig, nowS: number): void {
  const { iat = 0, nbf = 0, exp = 0 } = times;
  if (iat === 0 && nbf === 0 && exp === 0) {
    throw new Error("no issued at (iat), not before (nbf), or expiration time (exp) claims in token");
  }
  const skewS = leewayS(config.ClockSkewLeeway, CLOCK_SKEW_S);
  const startS = nbf || iat || exp - leewayS(config.NotBeforeLeeway, IMPLIED_LIFETIME_S);
  const endS = exp || Math.max(iat, nbf) + leewayS(config.ExpirationLeeway, IMPLIED_LIFETIME_S);
  if (startS > nowS + skewS) throw new Error(NOT_YET_VALID);
  if (endS < nowS - skewS) throw new Error(EXPIRED);
  if (iat > nowS + skewS) throw new Error(FROM_THE_FUTURE);
}

/** Throws for an OIDC ID token that has expired or is from the future. The auth method's leeways do not apply. */
export function checkIdTokenTimes({ iat = 0, exp = 0 }: TokenTimes, nowS: number): void {
  if (exp < nowS) throw new Error(EXPIRED);
  if (iat > nowS + CLOCK_SKEW_S) throw new Error(FROM_THE_FUTURE);
}

/** Parses a leeway into seconds. Zero means the default, and a negative duration means no leeway. */
function leewayS(duration: string, defaultS: number): number {
  return Math.max(0, (parseDuration(duration) ?? 0) / 1e9 || defaultS);
}
