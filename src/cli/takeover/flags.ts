/** The parsed options of `kontiki takeover`. */

export interface FolderOptions {
  readonly config?: readonly string[];
  readonly dryRun?: boolean;
  readonly acceptLoss?: readonly string[];
  readonly yes?: boolean;
  readonly json?: boolean;
}

export interface TakeoverFlags extends FolderOptions {
  readonly voters?: string;
  readonly without?: readonly number[];
  readonly zookeeperData?: readonly string[];
}
