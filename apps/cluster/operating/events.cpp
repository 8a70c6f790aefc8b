// `cluster events`: prints the cluster's state and its changes.
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "cli.hpp"
#include "client.hpp"
#include "json.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct EventsOptions {
  ConnectOptions client;
  bool follow = false;
  bool all = false;  // With `follow`: begin with all rows.
  std::string from;  // A cursor.
  bool json = false;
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
  complain(std::string("cannot write: ") + std::strerror(errno));
  return 1;
}

int cmd_events(const EventsOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  EventPrinter printer(options.json);
  std::string cursor = options.from;
  if (cursor.empty() && options.follow && !options.all) cursor = "now";
  auto events = (*client)->events({.cursor = cursor, .follow = options.follow});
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
      program.add("events", "Print agents, frameworks, jobs and tasks as they change",
                  [options] { return cmd_events(*options); });
  const CliOption follow = command.flag("--follow", options->follow, "Print changes until Ctrl-C");
  const CliOption all =
      command.flag("--all", options->all, "With --follow: begin with all rows").needs(follow);
  command
      .option("--from", options->from,
              "Print what has changed since this cursor, which --json prints")
      .excludes(all);
  command.json(options->json);
  add_client(command, options->client);
  command.footer(
      "Without options it prints all rows once. --json prints one object on each line.\n\n"
      "Examples:\n  cluster events --follow\n  cluster events --follow --all --json");
}

}  // namespace cluster::app
