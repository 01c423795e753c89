/** Compares random calls with a model that has no log, with compactions and leader changes between the calls. */
import { expect, test } from "vitest";
import { SeededRandom } from "../../../../src/testing/sim-host/seeded-random.js";
import { RegistryStage } from "./stage.js";

const SUBJECTS = ["s", "t", "u"];
const SCHEMAS = ["a", "a b?", "a c?", "b", "a d?"];

interface Row {
  readonly subject: string;
  readonly version: number;
  readonly id: number;
  readonly schema: string;
  deleted?: true;
}

class Model {
  rows: Row[] = [];
  highestId = 0;

  of(subject: string): Row[] {
    return this.rows.filter((row) => row.subject === subject).sort((a, b) => a.version - b.version);
  }

  register(subject: string, schema: string): unknown {
    const live = this.of(subject).filter((row) => !row.deleted);
    const known = live.findLast((row) => row.schema === schema);
    if (known !== undefined) return { id: known.id, version: known.version };
    if (live.length > 0 && live.at(-1)?.schema[0] !== schema[0]) return 409;
    const id = this.rows.find((row) => row.schema === schema)?.id ?? ++this.highestId;
    const version = (this.of(subject).at(-1)?.version ?? 0) + 1;
    this.rows.push({ subject, version, id, schema });
    return { id, version };
  }

  /** Each imported id has its own schema text. */
  import(subject: string, version: number, id: number): unknown {
    const schema = `a i${id}?`;
    if (this.rows.some((row) => row.id === id && row.schema !== schema)) return 42205;
    const taken = this.of(subject).find((row) => row.version === version);
    if (taken !== undefined && taken.id !== id) return 42207;
    this.rows = [...this.rows.filter((row) => row !== taken), { subject, version, id, schema }];
    this.highestId = Math.max(this.highestId, id);
    return { id, version };
  }

  /** @param version null for the whole subject */
  delete(subject: string, version: number | null, permanent: boolean): unknown {
    if (this.of(subject).length === 0) return 40401;
    const rows = this.of(subject).filter((row) => row.version === (version ?? row.version));
    const live = rows.filter((row) => !row.deleted);
    if (rows.length === 0) return 40402;
    if (permanent && live.length > 0) return version === null ? 40405 : 40407;
    if (!permanent && live.length === 0) return version === null ? 40404 : 40406;
    if (permanent) this.rows = this.rows.filter((row) => !rows.includes(row));
    for (const row of live) row.deleted = true;
    return version ?? (permanent ? rows : live).map((row) => row.version);
  }
}

test.each(Array.from({ length: 20 }, (_, seed) => seed))("the registry matches its model, seed %i", async (seed) => {
  const random = SeededRandom.from(seed);
  const [stage, model] = [new RegistryStage(), new Model()];

  for (let step = 0; step < 120; step++) {
    const [subject, schema] = [
      SUBJECTS[random.below(SUBJECTS.length)] ?? "",
      SCHEMAS[random.below(SCHEMAS.length)] ?? "",
    ];
    const [path, version, permanent, kind] = [
      `/subjects/${subject}`,
      1 + random.below(4),
      random.below(2) === 0,
      random.below(10),
    ];
    let [answer, expected]: unknown[] = [];
    if (kind < 3)
      [answer, expected] = [
        await stage.ask(`POST ${path}/versions`, " ".repeat(random.below(2)) + schema),
        model.register(subject, schema),
      ];
    else if (kind < 5)
      [answer, expected] = [
        await stage.ask(`DELETE ${path}/versions/${version}?permanent=${permanent}`),
        model.delete(subject, version, permanent),
      ];
    else if (kind < 8)
      [answer, expected] = [
        await stage.ask(`DELETE ${path}?permanent=${permanent}`),
        model.delete(subject, null, permanent),
      ];
    else if (kind < 9) {
      const id = Math.max(1, model.highestId - 3 + random.below(7));
      await stage.ask("PUT /mode?force=true", { mode: "IMPORT" });
      [answer, expected] = [
        await stage.ask(`POST ${path}/versions`, { schema: `a i${id}?`, id, version }),
        model.import(subject, version, id),
      ];
      await stage.ask("DELETE /mode");
    } else {
      if (permanent) stage.compact();
      stage.reload();
    }
    expect({ step, answer }).toMatchObject({ answer: expected });

    const rows = (await stage.ask("GET /schemas?deleted=true")) as Row[];
    const seen = rows.map(({ subject, version, id, schema, deleted }) => ({ subject, version, id, schema, deleted }));
    expect(seen).toEqual(SUBJECTS.flatMap((name) => model.of(name)));
    const id = 1 + random.below(model.highestId + 1);
    expect(await stage.ask(`GET /schemas/ids/${id}/schema`)).toBe(
      model.rows.find((row) => row.id === id)?.schema ?? 40403,
    );
  }
  expect(stage.warnings).toEqual([]);
});
