// `cluster events`: prints the cluster's state and its changes.
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "base/text/json_text.hpp"
#include "cli.hpp"
#include "client.hpp"
#include "text.hpp"
#include "wire/task_messages.hpp"

namespace cluster::app {
namespace {

struct EventsOptions {
  ConnectOptions client;
  bool follow = false;
  bool all = false;  // With `follow`: begin with all rows.
  std::string from;  // A cursor.
  bool json = false;
};

using EventJson = nlohmann::ordered_json;

constexpr Duration events_wait = std::chrono::seconds(30);

std::string short_value(const EventJson& value) {
  return value.is_string() ? value.get<std::string>() : printed(value);
}

// Remembers the rows, to say what has changed in them.
class EventPrinter {
 public:
  explicit EventPrinter(bool json) : json_(json) {}

  std::string text_of(const wire::ChangesAnswer& answer) {
    if (answer.is_reset) rows_.clear();
    std::string text;
    for (const wire::ChangedRow& change : answer.rows) {
      text += json_ ? json_line(change) : line(change);
    }
    if (!json_) return text;
    const EventJson end = {{"position", answer.position},
                           {"cursor", answer.cursor},
                           {"reset", answer.is_reset},
                           {"partial", answer.is_partial}};
    return text + printed(end) + "\n";
  }

 private:
  static std::string json_line(const wire::ChangedRow& change) {
    const EventJson line = {
        {"table", change.table},
        {"key", change.key},
        {"row", change.row.empty() ? EventJson() : json_from<EventJson>(change.row)}};
    return printed(line) + "\n";
  }

  std::string line(const wire::ChangedRow& change) {
    const std::string name = change.table + " " + change.key;
    if (change.row.empty()) {
      rows_.erase(name);
      return for_terminal("- " + name) + "\n";
    }
    EventJson now = json_from<EventJson>(change.row);
    if (now.is_object()) now.erase("counts");  // The numbers of a service's versions are too long.
    EventJson& before = rows_[name];
    if (before == now) return {};  // No column shows the change.
    std::string text = (before.is_null() ? "  " : "~ ") + name;
    // All columns would be too long: a new row shows its state, and a known one what has changed.
    for (const auto& [field, value] : now.items()) {
      const bool is_shown = before.is_null() ? field == "state" || field == "hostname"
                                             : before.value(field, EventJson()) != value;
      if (!is_shown) continue;
      text += "  " + field + " ";
      if (!before.is_null()) text += short_value(before.value(field, EventJson())) + " -> ";
      text += short_value(value);
    }
    before = std::move(now);
    return for_terminal(std::move(text)) + "\n";
  }

  const bool json_;
  std::map<std::string, EventJson> rows_;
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
  bool is_partial = false;
  for (bool is_first = true;; is_first = false) {
    // The first answer shows that the cluster exists. Later, the command waits for it to come back.
    const Duration wait = options.follow && !is_first ? events_wait : Duration();
    const Duration timeout = (*client)->timeout() + wait;
    auto asked = (*client)->admin().ask(wire::GetChanges{.cursor = cursor, .wait = wait}, timeout);
    auto answer = admin::expect<wire::ChangesAnswer>(
        (*client)->await_leader(std::move(asked), timeout, wait));
    if (!answer && !is_first && answer.error().code == Errc::no_leader) continue;
    if (!answer) return fail(answer.error());
    cursor = answer->cursor;
    const bool completes = std::exchange(is_partial, answer->is_partial) && !answer->is_partial;
    const bool has_news = is_first || completes || !answer->rows.empty() || answer->is_reset;
    if (has_news) {
      if (const auto code = write_out(printer.text_of(*answer))) return *code;
    }
    if (!options.follow && !answer->is_partial) return 0;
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
  command.flag("--json", options->json, "One object in each line");
  add_client(command, options->client);
  command.footer(
      "Without options it prints all rows once.\n\n"
      "Examples:\n  cluster events --follow\n  cluster events --follow --all --json");
}

}  // namespace cluster::app
