/** Maps Node's file errors to DiskFault. */
import { errorCode, errorMessage } from "../../base/cross-realm-type-checks.js";
import { DiskFault, type DiskFaultCode } from "../../world/disk.js";

export function diskFault(error: unknown, path: string): DiskFault {
  if (error instanceof DiskFault) return error;
  const code = faultCode(errorCode(error));
  const message = errorMessage(error);
  const helps = code === "full" ? FULL : code === "crowded" ? MORE_FILES : null;
  return new DiskFault(code, path, helps === null ? message : `${message}: ${helps}`, { cause: error });
}

export const MORE_FILES =
  'raise the open file limit: run "ulimit -n 100000" before startup, or set LimitNOFILE=100000 in the systemd unit (on Kubernetes, the unit of the container runtime)';

const FULL = "free some space or enlarge the disk";

function faultCode(code: string): DiskFaultCode {
  switch (code) {
    case "ENOENT":
    case "ENOTDIR":
      return "missing";
    case "ENOSPC":
    case "EDQUOT":
      return "full";
    case "EMFILE":
    case "ENFILE":
      return "crowded";
    case "EXDEV":
      return "immovable";
    default:
      return "failed";
  }
}
