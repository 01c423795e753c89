/** The registry's errors, with Confluent's error codes. */

const CODES = {
  badRequest: 400,
  denied: 40301,
  noRoute: 404,
  noSubject: 40401,
  noVersion: 40402,
  noSchema: 40403,
  subjectSoftDeleted: 40404,
  subjectNotSoftDeleted: 40405,
  versionSoftDeleted: 40406,
  versionNotSoftDeleted: 40407,
  noLevel: 40408,
  noMode: 40409,
  wrongMethod: 405,
  incompatible: 409,
  bodyTooLarge: 413,
  invalidSchema: 42201,
  invalidVersion: 42202,
  invalidLevel: 42203,
  invalidMode: 42204,
  notPermitted: 42205,
  referenced: 42206,
  idDiffers: 42207,
  invalidSubject: 42208,
  tooLarge: 42209,
  busy: 42901,
  store: 50001,
  timeOut: 50002,
  noLeader: 50004,
} as const;

/** Aborts a call. The leader converts the exception to an error response. */
export class RegistryRejection extends Error {
  override readonly name = "RegistryRefusal";
  readonly code: number;

  constructor(
    readonly kind: keyof typeof CODES,
    message: string,
  ) {
    super(message);
    this.code = CODES[kind];
  }
}

export function rejectCall(kind: keyof typeof CODES, message: string): never {
  throw new RegistryRejection(kind, message);
}
