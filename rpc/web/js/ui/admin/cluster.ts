import type { ClusterStatus, Finding, Server, Sink } from "chat-client/admin";
import { html } from "lit";
import { formatDate, formatDuration, t } from "../core/locale.ts";
import { Loader } from "./loader.ts";
import { button, heading, list, notice, row, tag, when } from "./parts.ts";
import type { Section } from "./section.ts";

/** serverRoles has the texts for the values of raftchat.admin.v1.ServerRole. */
const serverRoles = [undefined, "adminVoter", "adminStandby", "adminReplica"] as const;

/** clusterSection works without a leader, except for the list of sinks. */
export const clusterSection: Section = (view) => {
  const loader = new Loader(view, async (o) => {
    const status = (await view.admin.diagnose({}, o)).status!;
    const sinks = status.leaderId ? new Loader(view, (o) => view.admin.listSinks({}, o)) : undefined;
    return { status, sinks, time: new Date() };
  });

  return () => [
    heading(t("adminCluster"), button(t("adminCheckAgain"), loader.load)),
    loader.render(
      ({ status, sinks, time }) => html`${renderHealth(status, time)}
        <h3>${t("adminFindings")}</h3>
        ${status.findings.length ? list(status.findings.map(renderFinding)) : notice(t("adminNoFindings"))}
        <h3>${t("adminNodes")}</h3>
        ${list(status.servers.map((s) => renderServer(s, status.leaderId)))}
        ${sinks?.render((r) => renderSinks(r.sinks))}`,
    ),
  ];
};

function describeHealth({ leaderId, servers, failuresTolerated: count }: ClusterStatus) {
  if (!leaderId) return { kind: "bad", text: t("adminNoLeader") };
  if (servers.length === 1) return { kind: "warn", text: t("adminOneNode") };
  if (!count) return { kind: "warn", text: t("adminToleratesNone") };
  return { kind: "", text: t("adminTolerates", { count }) };
}

function renderHealth(status: ClusterStatus, time: Date) {
  const { kind, text } = describeHealth(status);
  const detail = t("adminChecked", { time: formatDate(time, { timeStyle: "medium" }), id: status.clusterId });
  return html`<div class="health ${kind}"><p>${text}</p><small>${detail}</small></div>`;
}

const renderFinding = ({ code, nodeId, critical, text, fix }: Finding) =>
  html`<li><div>
    <p class="name"><bdi>${code}</bdi>${critical ? tag(t("adminCritical"), "bad") : tag(t("adminWarning"), "warn")}${when(nodeId, tag(nodeId))}</p>
    <p dir="auto">${text}</p>
    ${when(fix, html`<small>${t("adminNextStep", { text: fix })}</small>`)}
  </div></li>`;

function renderServer({ id, address, role, alive, stopped, leaving, lag, zone }: Server, leaderId: string) {
  const tags = [
    when(id === leaderId, tag(t("adminLeader"))),
    when(stopped, tag(t("adminStopped"))),
    when(!alive && !stopped, tag(t("adminUnresponsive"), "bad")),
    when(leaving, tag(t("adminLeaving"), "warn")),
  ];
  const roleKey = serverRoles[role];
  const behind = lag && !stopped ? t("adminNodeLag", { count: lag }) : "";
  return row(id, tags, [roleKey && t(roleKey), address, zone, behind]);
}

const renderSinks = (sinks: Sink[]) =>
  when(sinks.length, html`<h3>${t("adminSinks")}</h3>${list(sinks.map(renderSink))}`);

function renderSink({ name, lag, maxLag }: Sink) {
  const seconds = Number(lag?.seconds ?? 0);
  const limit = Number(maxLag?.seconds ?? 0);
  const duration = formatDuration(seconds < 120 ? seconds : Math.round(seconds / 60) * 60);
  const details = [
    seconds > 1 ? t("adminSinkLag", { duration }) : t("adminSinkCurrent"),
    limit ? t("adminSinkSkips", { duration: formatDuration(limit) }) : "",
  ];
  return row(name, [], details);
}
