/** Real records: flights within the USA from 2001 on, as vega-datasets ships them in a Parquet file. */
import { join } from "node:path";
import { decompress, init } from "@bokuweb/zstd-wasm";
import { asyncBufferFromFile, parquetReadObjects } from "hyparquet";

const FILE = join(__dirname, "../../node_modules/vega-datasets/data/flights-3m.parquet");
const COLUMNS = ["date", "delay", "distance", "origin", "destination"];

/** Calling `init` a second time corrupts the module's memory. */
const zstdReady = init();

export interface Flight {
  /** The three-letter code of the origin airport. */
  readonly origin: string;
  /** All fields of the flight, as JSON. */
  readonly text: string;
}

/** The first `count` flights, in the file's order. */
export async function readFlights(count: number): Promise<readonly Flight[]> {
  await zstdReady;
  const compressors = {
    ZSTD: (bytes: Uint8Array, plainBytes: number) => decompress(bytes, { defaultHeapSize: plainBytes }),
  };
  const rows = await parquetReadObjects({
    file: await asyncBufferFromFile(FILE),
    columns: COLUMNS,
    rowEnd: count,
    compressors,
  });
  return rows.map((row) => ({
    origin: String(row["origin"]),
    text: JSON.stringify(row, (_, value: unknown) => (typeof value === "bigint" ? Number(value) : value)),
  }));
}
