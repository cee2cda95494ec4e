import { h } from "./dom.js";
import { button, heading, list, Loader, notice, row, tag } from "./elements.js";
import { formatCount, formatLimit, toSeconds } from "./format.js";

/**
 * clusterSection shows the findings, the servers and the sinks. Only the sinks
 * need a leader.
 */
export function clusterSection({ admin }) {
  const loader = new Loader(async (options) => {
    const { status: cluster } = await admin.diagnose({}, options);
    return [
      createSummary(cluster),
      h("h2", {}, "Findings"),
      cluster.findings.length ? list(cluster.findings.map(createFinding)) : notice("There are no findings."),
      h("h2", {}, "Nodes"),
      list(cluster.servers.map((s) => createServer(s, cluster.leaderId))),
      h("h2", {}, "Sinks"),
      cluster.leaderId ? new Loader((o) => readSinks(admin, o)).element : notice("The list of sinks needs a leader."),
    ];
  });
  return [heading("Cluster", button("Check again", loader.load)), loader.element];
}

function createSummary({ clusterId, leaderId, failuresTolerated: n }) {
  const tolerance = n ? `It tolerates the failure of ${formatCount(n, "voter")}.` : "It stops if a voter fails.";
  const text = leaderId
    ? `The cluster has a leader. ${tolerance}`
    : "The cluster has no leader, and accepts no messages or changes.";
  const detail = `Checked at ${new Date().toLocaleTimeString()} · cluster ${clusterId}`;
  return h(
    "div",
    { className: `health ${!leaderId ? "bad" : n ? "" : "warn"}` },
    h("p", {}, text),
    h("small", {}, detail),
  );
}

function createFinding({ code, nodeId, critical, text, fix }) {
  const e = row(code, [critical ? tag("critical", "bad") : tag("warning", "warn"), nodeId && tag(nodeId)], []);
  e.firstChild.append(h("p", {}, text), h("small", {}, fix && `Next step: ${fix}`));
  return e;
}

/** serverRoles has the names of the values of raftchat.admin.v1.ServerRole. */
const serverRoles = ["", "voter", "standby", "replica"];

function createServer({ id, address, role, alive, leaving, lag }, leaderId) {
  const tags = [
    id === leaderId && tag("leader"),
    !alive && tag("does not answer", "bad"),
    leaving && tag("leaving", "warn"),
  ];
  return row(id, tags, [serverRoles[role], address, lag && `log entries to apply: ${lag}`]);
}

async function readSinks(admin, options) {
  const { sinks } = await admin.listSinks({}, options);
  return [
    sinks.length
      ? list(sinks.map(createSink))
      : notice("The host program has no sinks, which would receive all events."),
  ];
}

function createSink({ name, lag, maxLag }) {
  const seconds = toSeconds(lag);
  const delay = seconds < 120 ? formatCount(seconds, "second") : formatCount(Math.round(seconds / 60), "minute");
  return row(
    name,
    [],
    [seconds > 1 ? `${delay} behind` : "up to date", toSeconds(maxLag) && `skips events after ${formatLimit(maxLag)}`],
  );
}
