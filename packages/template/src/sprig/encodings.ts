import {
  createCipheriv,
  createDecipheriv,
  generateKeyPairSync,
  hash,
  randomBytes,
  randomInt,
  randomUUID,
} from "node:crypto";
import { hashSync } from "bcryptjs";
import { bufferOf, textOf, wholeOf } from "../functions/arguments.ts";
import { countOf, fromBase64 } from "../functions/general.ts";
import { fromJson, toJson } from "../functions/json.ts";
import { type Functions, textOfBytes } from "../index.ts";

const BASE32 = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
const ADLER_MODULUS = 65_521;
const LETTERS = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
const AES_BLOCK = 16;

export const ENCODINGS: Functions = {
  adler32sum: (text) => {
    let [a, b] = [1, 0];
    for (const byte of bufferOf(text)) {
      a = (a + byte) % ADLER_MODULUS;
      b = (b + a) % ADLER_MODULUS;
    }
    return String(b * 2 ** 16 + a);
  },
  b32dec: (text) => {
    const digits = [...textOf(text).replace(/=+$/, "")].map((it) => BASE32.indexOf(it));
    if (digits.includes(-1)) throw new Error("illegal base32 data");
    return textOfBytes(Buffer.from(regrouped(digits, 5, 8).slice(0, Math.floor((digits.length * 5) / 8))));
  },
  b32enc: (text) => {
    const digits = regrouped([...bufferOf(text)], 8, 5).map((it) => BASE32[it]);
    return digits.join("").padEnd(Math.ceil(digits.length / 8) * 8, "=");
  },
  b64dec: (text) => fromBase64(textOf(text)),
  b64enc: (text) => bufferOf(text).toString("base64"),
  fromJson: (text) => fromJson(textOf(text)),
  sha1sum: (text) => hash("sha1", bufferOf(text)),
  sha256sum: (text) => hash("sha256", bufferOf(text)),
  sha512sum: (text) => hash("sha512", bufferOf(text)),
  toJson: (value) => toJson(value),
  toPrettyJson: (value) => toJson(value, "  "),
  toRawJson: (value) => toJson(value, "", false),
};

/** Numbers of `from` bits as numbers of `to` bits; the last is filled with zeros. */
function regrouped(numbers: readonly number[], from: number, to: number): number[] {
  const bits = numbers.map((it) => it.toString(2).padStart(from, "0")).join("");
  return (bits.match(new RegExp(`.{1,${to}}`, "g")) ?? []).map((it) => Number.parseInt(it.padEnd(to, "0"), 2));
}

const bcrypt = (text: unknown): string => hashSync(textOf(text), 10).replace(/^\$2b/, "$2a");
/** Sprig takes the password as it is, filled with zeros. */
const aesKey = (password: unknown): Buffer => Buffer.concat([bufferOf(password)], 32);
const chance = (marks: string) => (length: unknown) =>
  Array.from({ length: countOf(wholeOf(length)) }, () => marks[randomInt(marks.length)]).join("");

export const CRYPTO: Functions = {
  bcrypt,
  htpasswd: (user, password) => `${textOf(user)}:${bcrypt(password)}`,
  decryptAES: (password, text) => {
    const sealed = Buffer.from(textOf(text), "base64");
    if (sealed.length === 0) return "";
    const cipher = createDecipheriv("aes-256-cbc", aesKey(password), sealed.subarray(0, AES_BLOCK));
    return textOfBytes(Buffer.concat([cipher.update(sealed.subarray(AES_BLOCK)), cipher.final()]));
  },
  encryptAES: (password, text) => {
    const iv = randomBytes(AES_BLOCK);
    const cipher = createCipheriv("aes-256-cbc", aesKey(password), iv);
    return text === "" ? "" : Buffer.concat([iv, cipher.update(bufferOf(text)), cipher.final()]).toString("base64");
  },
  genPrivateKey: (kind) => {
    const format = "pem";
    if (kind === "ed25519") return generateKeyPairSync(kind).privateKey.export({ type: "pkcs8", format });
    if (kind === "ecdsa")
      return generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey.export({ type: "sec1", format });
    if (kind !== "rsa" && kind !== "") throw new Error('the type must be "rsa", "ecdsa" or "ed25519"');
    return generateKeyPairSync("rsa", { modulusLength: 4096 }).privateKey.export({ type: "pkcs1", format });
  },
  randAlpha: chance(LETTERS),
  randAlphaNum: chance(`${LETTERS}0123456789`),
  randNumeric: chance("0123456789"),
  uuidv4: () => randomUUID(),
};
