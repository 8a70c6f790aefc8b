// Metrics of the last hour, as the leading master recorded them.
import { h } from "../core/dom.js";
import { amount, duration, size } from "../core/format.js";
import { heading, whenLoaded } from "../parts/basics.js";
import { Chart } from "../parts/chart.js";

const perSecond = (/** @type {number} */ value) => `${amount(value)}/s`;
const bytesPerSecond = (/** @type {number} */ value) => `${size(value)}/s`;

/** @type {[string, string, (value: number) => string][]} Name, title, text of a value. Counters show their rate. */
const SHOWN = [
  ["cluster_master_tasks_open", "Open tasks", amount],
  ["cluster_master_agents_connected", "Connected agents", amount],
  ["cluster_master_frameworks_connected", "Connected frameworks", amount],
  ["cluster_jobs_placed_total", "Tasks that jobs placed", perSecond],
  ["cluster_master_offers_made_total", "Offers", perSecond],
  ["cluster_log_chosen_total", "Committed changes", perSecond],
  ["cluster_log_sync_seconds", "Disk sync latency", duration],
  ["cluster_net_received_bytes_total", "Received from the network", bytesPerSecond],
  ["cluster_net_sent_bytes_total", "Sent to the network", bytesPerSecond],
];

/**
 * The rate of a counter. It begins again at 0 when another master leads.
 * @param {(number | null)[]} values @param {number} seconds
 */
function rateOf(values, seconds) {
  return values.map((value, i) => {
    const before = i > 0 ? values[i - 1] : null;
    return value === null || before === null || value < before ? null : (value - before) / seconds;
  });
}

/** @param {import("../core/page.js").Page} page @returns {View} */
export function metricsView(page) {
  /** @type {import("../core/watch.js").Watch<MetricHistory>} */
  const history = page.watch(`metrics/history?names=${SHOWN.map(([name]) => name).join(",")}`);
  const charts = new Map(SHOWN.map(([name]) => [name, new Chart(page)]));

  /** @param {MetricHistory} data */
  const show = ({ begins, interval, series }) => {
    const known = SHOWN.flatMap(([name, title, text]) => {
      const one = series.find((candidate) => candidate.name === name);
      return one ? [{ name, title, text, one }] : [];
    });
    if (known.length === 0)
      return h(
        "p",
        { class: "empty" },
        "There are no values yet. The first ones appear within a minute after a master began to lead.",
      );
    return h(
      "div",
      { class: "charts" },
      known.map(({ name, title, text, one }) =>
        h(
          "div",
          { key: name, class: "card" },
          charts.get(name)?.render({
            title,
            text,
            help: `${one.help} (${name})`,
            begins: new Date(begins).getTime(),
            interval: interval * 1000,
            values: one.kind === "counter" ? rateOf(one.values, interval) : one.values,
          }),
        ),
      ),
    );
  };

  return {
    title: () => "Metrics",
    render: () => [
      heading({ title: "Metrics" }),
      h(
        "p",
        { class: "quiet" },
        "The last hour of the leading master. For a longer time, let Prometheus read /metrics of every process.",
      ),
      whenLoaded(history, show),
    ],
  };
}
