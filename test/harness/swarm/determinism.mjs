// A plan must give the same run in a new process with log lines as after other plans without them.

const fingerprint = ({ result }) => JSON.stringify([result.traceHash, result.diskHash, result.events]);

export async function checkDeterminism(players, report, jobs) {
  for (const job of jobs) {
    const player = players.fresh();
    const runs = await Promise.all([player.play({ ...job, text: true }), players.play(job)]);
    player.end();
    const [alone, later] = runs.map(fingerprint);
    if (alone !== later)
      report.failures.push(`${job.name} is not deterministic: ${alone} in a new process, ${later} after other plans`);
  }
  report.notes.push(`${jobs.length} plans checked for determinism`);
}
