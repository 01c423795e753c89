/** The parsed options of `kontiki takeover`. */

export interface DirectoryOptions {
  readonly config?: readonly string[];
  readonly dryRun?: boolean;
  readonly acceptLoss?: readonly string[];
  readonly yes?: boolean;
  readonly json?: boolean;
}

export interface TakeoverFlags extends DirectoryOptions {
  readonly voters?: string;
  readonly without?: readonly number[];
  readonly zookeeperData?: readonly string[];
}
