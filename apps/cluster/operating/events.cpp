// `cluster events`: prints the event history, or the cluster's state and its changes.
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/listings.hpp"
#include "cluster/text.hpp"
#include "json.hpp"
#include "listing.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct EventsOptions {
  ConnectOptions client;
  bool follow = false;
  bool all = false;  // With `follow`: begin with all rows.
  std::string from;  // A cursor.
  bool json = false;
  EventHistoryOptions filter;
  Duration since{};  // 0: no limit.
  Duration until{};
  std::string severity;
  std::vector<std::string> given;
};

std::string short_value(const Json& value) {
  return value.is_string() ? value.get<std::string>() : dump_json(value);
}

// Remembers the rows, to say what has changed in them.
class EventPrinter {
 public:
  explicit EventPrinter(bool json) : json_(json) {}

  std::string text_of(const EventBatch& batch) {
    if (batch.is_reset) rows_.clear();
    std::string text;
    for (const RowChange& change : batch.rows) {
      text += json_ ? json_line(change) : line(change);
    }
    if (!json_) return text;
    const Json end = {{"position", batch.position},
                      {"cursor", batch.cursor},
                      {"reset", batch.is_reset},
                      {"partial", batch.is_partial}};
    return text + dump_json(end) + "\n";
  }

 private:
  static std::string json_line(const RowChange& change) {
    const Json line = {{"table", change.table},
                       {"key", change.key},
                       {"row", change.row.empty() ? Json() : parse_json(change.row)}};
    return dump_json(line) + "\n";
  }

  std::string line(const RowChange& change) {
    const std::string name = change.table + " " + change.key;
    if (change.row.empty()) {
      rows_.erase(name);
      return for_terminal("- " + name) + "\n";
    }
    Json now = parse_json(change.row);
    if (now.is_object()) now.erase("counts");  // The numbers of a service's versions are too long.
    Json& before = rows_[name];
    if (before == now) return {};  // No column shows the change.
    std::string text = (before.is_null() ? "  " : "~ ") + name;
    // All columns would be too long: a new row shows its state, and a known one what has changed.
    for (const auto& [field, value] : now.items()) {
      const bool is_shown = before.is_null() ? field == "state" || field == "hostname"
                                             : before.value(field, Json()) != value;
      if (!is_shown) continue;
      text += "  " + field + " ";
      if (!before.is_null()) text += short_value(before.value(field, Json())) + " -> ";
      text += short_value(value);
    }
    before = std::move(now);
    return for_terminal(std::move(text)) + "\n";
  }

  const bool json_;
  std::map<std::string, Json> rows_;
};

// Returns the exit code if the output is closed or broken.
std::optional<int> write_out(const std::string& text) {
  std::fwrite(text.data(), 1, text.size(), stdout);
  if (std::fflush(stdout) == 0) return std::nullopt;
  if (errno == EPIPE) return 128 + SIGPIPE;  // The reader has closed the pipe, as in `| head`.
  return fail({Errc::failed, std::string("cannot write: ") + std::strerror(errno)});
}

bool wants_history(const EventsOptions& options) {
  for (const char* name :
       {"--since", "--until", "--service", "--job", "--agent", "--kind", "--severity", "--limit"}) {
    if (std::ranges::count(options.given, name) > 0) return true;
  }
  if (options.all || !options.from.empty()) return false;
  const bool is_for_person = !options.json && !options.follow && ::isatty(STDOUT_FILENO) == 1;
  return is_for_person || !options.client.project.empty();
}

Result<EventHistoryOptions> history_filter(const CliClient& client, const EventsOptions& options) {
  EventHistoryOptions filter = options.filter;
  const auto ago = [](Duration age) {
    return wall_now() - std::chrono::ceil<WallTime::duration>(age);
  };
  if (options.since > Duration{}) filter.since = ago(options.since);
  if (options.until > Duration{}) filter.until = ago(options.until);
  for (const EventSeverity one : {EventSeverity::warning, EventSeverity::error}) {
    if (options.severity == word_of(one)) filter.severity = one;
  }
  for (std::string* name : {&filter.service, &filter.job}) {
    auto resolved = client.name_to_read(*name);
    if (!resolved) return std::move(resolved).error();
    *name = *std::move(resolved);
  }
  return filter;
}

// A row stands for all repeats of an event, under the task and time of the first. This returns the
// occurrences since the position `after`, as far as the rows describe them.
std::vector<RecordedEvent> new_occurrences(const std::vector<RecordedEvent>& rows,
                                           std::uint64_t after) {
  std::vector<RecordedEvent> found;
  for (const RecordedEvent& row : rows) {
    RecordedEvent one = row;
    one.count = 1;
    // The position of the first occurrence begins the id.
    const auto position = parse_whole_number(row.id.substr(0, row.id.find('.')), 0, UINT64_MAX);
    if (row.count == 1 || (position && *position > after)) found.push_back(one);
    if (row.count == 1) continue;
    one.at = row.last_at;
    one.task = row.last_task;
    one.message +=
        (one.message.empty() ? "(" : " (") + std::to_string(row.count) + " times so far)";
    found.push_back(std::move(one));
  }
  std::ranges::stable_sort(found, {}, &RecordedEvent::at);
  return found;
}

int follow_history(const Client& client, const EventHistoryOptions& filter, bool json) {
  auto stream = client.monitoring_api().watch_event_history(filter);
  std::uint64_t position = 0;
  for (bool is_first = true;; is_first = false) {
    const auto history = stream.next().get();
    if (!history) return fail(history.error());
    if (!*history) return 0;
    const std::vector<RecordedEvent>& rows = (*history)->events;
    const Listing list =
        json || is_first ? list_of(rows) : list_of(new_occurrences(rows, position));
    position = (*history)->position;
    std::string text = json ? "" : list.table();
    if (!json && !is_first) text.erase(0, text.find('\n') + 1);  // The headings.
    for (std::size_t i = 0; json && i < list.size(); ++i) text += list.json_row(i) + "\n";
    if (const auto code = write_out(text)) return *code;
  }
}

int print_history(const CliClient& client, const EventsOptions& options) {
  auto filter = history_filter(client, options);
  if (!filter) return fail(filter.error());
  if (options.follow) return follow_history(client, *filter, options.json);
  if (std::ranges::count(options.given, "--limit") == 0)
    filter->limit = std::numeric_limits<std::uint32_t>::max();
  const auto history = client.monitoring_api().event_history(*filter).get();
  if (!history) return fail(history.error());
  print(list_of(history->events), options.json);
  if (history->omitted > 0) {
    complain("--limit leaves out " + count_of(history->omitted, "earlier event"));
  }
  return 0;
}

std::vector<CliOption> add_history_filters(CliCommand command, EventsOptions& options) {
  const DurationLimits past{.takes_zero = true, .takes_time = true};
  EventHistoryOptions& filter = options.filter;
  return {command.duration("--since", options.since,
                           "Events since this long ago, or since a time; 0s: all", past),
          command.duration("--until", options.until, "Events until this long ago, or until a time",
                           past),
          command.option("--service", filter.service, "Events of this service").not_empty(),
          command.option("--job", filter.job, "Events of this job or schedule").not_empty(),
          command.option("--agent", filter.agent, "Events of this agent and its tasks").not_empty(),
          command.option("--kind", filter.kind, "Events of one kind, or a group such as deployment")
              .not_empty(),
          command.option("--severity", options.severity, "Events that are at least this severe")
              .one_of({"info", "warning", "error"}),
          command.number("--limit", filter.limit,
                         "Only the latest events; default: all, or 1000 before following")};
}

int cmd_events(const EventsOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  if (wants_history(options)) return print_history(**client, options);
  EventPrinter printer(options.json);
  std::string cursor = options.from;
  if (cursor.empty() && options.follow && !options.all) cursor = "now";
  auto events = (*client)->monitoring_api().events({.cursor = cursor, .follow = options.follow});
  while (true) {
    const auto batch = events.next().get();
    if (!batch) return fail(batch.error());
    if (!*batch) return 0;
    if (const auto code = write_out(printer.text_of(**batch))) return *code;
  }
}

}  // namespace

void add_events(CliCommand program) {
  const auto options = std::make_shared<EventsOptions>();
  const CliCommand command =
      program.add("events", "List past deployments, failures and elections, or follow changes",
                  [options] { return cmd_events(*options); });
  const CliOption follow =
      command.flag("-f,--follow", options->follow, "Print changes until Ctrl-C");
  const CliOption all =
      command.flag("--all", options->all, "With --follow: begin with all rows").needs(follow);
  const CliOption from =
      command
          .option("--from", options->from,
                  "Print what has changed since this cursor, which --json prints")
          .excludes(all);
  for (const CliOption filter : add_history_filters(command, *options)) {
    filter.excludes(all).excludes(from);
  }
  command.note_given(options->given);
  command.json(options->json);
  add_client(command, options->client);
  command.footer(
      "With --since, --project or another filter, or at a terminal without options, it prints the\n"
      "event history. Otherwise it prints the present agents, frameworks, jobs and tasks. --json\n"
      "prints one object on each line, but an array for the history without --follow.\n\n"
      "Examples:\n  cluster events --since 1h\n  cluster events --service web --severity error -f\n"
      "  cluster events --follow\n  cluster events --follow --all --json");
}

}  // namespace cluster::app
