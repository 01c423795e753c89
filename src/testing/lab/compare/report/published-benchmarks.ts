/**
 * Published measurements of the two designs. Each figure was read in its source.
 * Charts without numbers, such as Confluent's for two million partitions, are left out.
 */
import { type Markup, markup } from "./markup.js";

interface Published {
  readonly what: string;
  readonly figure: string;
  readonly source: string;
}

const PUBLISHED: readonly Published[] = [
  {
    what: "Controller failover on ZooKeeper, 100,000 topics of one partition, one request at a time",
    figure: "58 to 61 s",
    source: "apache/kafka pull request 3765, October 2017",
  },
  {
    what: "The same with pipelined requests, about 140,000 partitions",
    figure: "7 to 15 s",
    source: "apache/kafka pull request 5101, September 2018",
  },
  {
    what: "Start of a controller on ZooKeeper, above 200,000 partitions; reading the tree takes about 70 % of a failover at 15,000",
    figure: "about 60 s",
    source: "linkedin/kafka pull requests 361 and 347, 2022",
  },
  {
    what: "Broker throughput in records per second, ZooKeeper compared with KRaft",
    figure: "no difference",
    source: "Instaclustr, \u201cApache Kafka KRaft abandons the Zoo(Keeper)\u201d, part 1",
  },
  {
    what: "Raft without a leader, timeouts spread by 5 ms",
    figure: "287 ms (median)",
    source: "Ongaro and Ousterhout, \u201cIn search of an understandable consensus algorithm\u201d, 2014, section 9.3",
  },
  {
    what: "ZooKeeper choosing a new leader",
    figure: "below 200 ms",
    source:
      "Hunt and others, \u201cZooKeeper: wait-free coordination for internet-scale systems\u201d, 2010, section 5.1",
  },
];

export function publishedNumbers(): Markup {
  return markup`<p>Measured by others, on other machines, with other software. They show orders of magnitude, and cannot be compared with the figures above.</p>
<div class="scroll"><table>
<thead><tr><th scope="col">What</th><th scope="col">Figure</th><th scope="col">Source</th></tr></thead>
<tbody>
${PUBLISHED.map(
  ({ what, figure, source }) => markup`<tr><th scope="row">${what}</th><td>${figure}</td><td>${source}</td></tr>
`,
)}</tbody></table></div>
<p class="soft">Figures from secondary sources or charts are omitted.</p>`;
}
