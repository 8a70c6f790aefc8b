// `cluster log replay DIR`: shows the cluster's state and the users' keys at an earlier position,
// or the difference between two positions.
#include <fmt/format.h>

#include <cstdio>
#include <memory>

#include "base/text/json_text.hpp"
#include "cli.hpp"
#include "key_text.hpp"
#include "listing.hpp"
#include "replay.hpp"
#include "state_json.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct ReplayOptions {
  std::string directory;
  std::uint64_t to = 0;                   // 0: to the end.
  std::vector<std::uint64_t> difference;  // Shows the difference between these two positions.
  bool json = false;
};

// Returns the exit code: a state that lacks entries is wrong.
int report_doubts(const Replay& replay, Position position, const Replay::At& at) {
  if (position >= replay.decided_end()) {
    complain("entries from " + number(replay.decided_end()) +
             " on were received by this master, but perhaps never confirmed");
  }
  if (at.skipped == 0) return 0;
  complain(count_of(at.skipped, "entry") +
           " could not be decoded and changed nothing: use a newer version of this program");
  return 1;
}

void print_rows(const char* title, Listing list, std::size_t count) {
  if (count == 0) return;
  std::printf("\n%s\n", title);
  print(list, false);
}

template <class Tasks>
Listing list_of_tasks(const Tasks& tasks) {
  Listing list({{"", "FRAMEWORK"}, {"", "TASK"}, {"", "STATE"}, {"", "AGENT"}, {"", "LAUNCHED"}});
  for (const TaskRecord* task : tasks) {
    list.add({task->key.framework.value(), task->key.task.value(),
              std::string(to_string(task->status.state)), task->agent.value(),
              utc_text(task->launched_at)});
  }
  return list;
}

std::string quota_text(const KeyQuota& quota) {
  if (quota.keys == 0 && quota.bytes == 0) return "-";
  if (quota.bytes == 0) return count_of(quota.keys, "key");
  const std::string bytes = count_of(quota.bytes, "byte");
  return quota.keys == 0 ? bytes : count_of(quota.keys, "key") + ", " + bytes;
}

void print_keys(const registry::KeysState& keys) {
  if (!keys.applied()) return;
  Listing spaces({{"", "NAMESPACE"}, {"", "KEYS"}, {"", "BYTES"}, {"", "QUOTA"}});
  for (const NamespaceInfo& space : keys.namespaces()) {
    spaces.add({word_of(space.name), Cell::number(static_cast<std::int64_t>(space.used.keys)),
                Cell::number(static_cast<std::int64_t>(space.used.bytes)),
                quota_text(space.quota)});
  }
  const std::string title =
      fmt::format("keys, revision {}, kept from revision {}, {}", keys.revision().value(),
                  keys.compacted().value(), count_of(keys.leases().size(), "lease"));
  print_rows(title.c_str(), std::move(spaces), 1);
}

void print_state(const registry::SharedState& both) {
  const ClusterState& state = both.cluster;
  Listing agents({{"", "AGENT"}, {"", "HOST"}, {"", "STATE"}, {"", "RESOURCES"}, {"", "SINCE"}});
  for (const auto& [id, agent] : state.agents()) {
    agents.add({id.value(), agent.hostname, app::json_of(agent)["state"].get<std::string>(),
                agent.total.to_string(), utc_text(agent.since)});
  }
  print_rows("agents", std::move(agents), state.agents().size());
  Listing frameworks({{"", "FRAMEWORK"}, {"", "NAME"}, {"", "ROLE"}, {"", "STATE"}});
  for (const auto& [id, framework] : state.frameworks()) {
    frameworks.add({id.value(), framework.name, framework.role,
                    app::json_of(framework)["state"].get<std::string>()});
  }
  print_rows("frameworks", std::move(frameworks), state.frameworks().size());
  std::vector<const TaskRecord*> tasks;
  for (const auto& [key, task] : state.tasks()) tasks.push_back(&task);
  print_rows("tasks", list_of_tasks(tasks), tasks.size());
  std::vector<const TaskRecord*> history;
  for (const TaskRecord& task : state.history()) history.push_back(&task);
  print_rows("history, the oldest first", list_of_tasks(history), history.size());
  Listing jobs({{"", "JOB"}, {"", "NAME"}, {"", "STATE"}, {"", "SUBMITTED"}, {"", "MESSAGE"}});
  for (const auto& [id, job] : state.jobs()) {
    jobs.add({id.value(), job.spec.name, std::string(state_text(job)), utc_text(job.submitted_at),
              job.message});
  }
  print_rows("jobs", std::move(jobs), state.jobs().size());
  print_keys(both.keys);
}

int print_at(const ReplayOptions& command, const Replay& replay) {
  const Position position(command.to != 0 ? command.to : replay.end().value() - 1);
  auto at = replay.at(position);
  if (!at) return fail(at.error());
  const int code = report_doubts(replay, position, *at);
  Json json = {{"position", position.value()},
               {"first", replay.first().value()},
               {"end", replay.end().value()},
               {"decided_end", replay.decided_end().value()},
               {"snapshot_end", at->snapshot_end.value()},
               {"entries", at->entries},
               {"refused", at->refused},
               {"skipped", at->skipped}};
  Json state = app::json_of(at->state);
  if (command.json) {
    json["state"] = std::move(state);
    std::printf("%s\n", printed(json, 2).c_str());
    return code;
  }
  std::printf("%s after position %s\n", command.directory.c_str(), number(position).c_str());
  std::printf("  available     %s to %s\n", number(replay.first()).c_str(),
              number(Position(replay.end().value() - 1)).c_str());
  std::printf(
      "  made from     %s%s (%llu refused)\n",
      at->snapshot_end ? ("the snapshot to " + number(at->snapshot_end) + " and ").c_str() : "",
      count_of(at->entries, "entry").c_str(), static_cast<unsigned long long>(at->refused));
  std::printf("  digest        %s\n", state["digest"].get<std::string>().c_str());
  print_state(at->state);
  return code;
}

int print_difference(const ReplayOptions& command, const Replay& replay) {
  const Position from(command.difference.at(0));
  const Position to(command.difference.at(1));
  auto before = replay.at(from);
  if (!before) return fail(before.error());
  auto after = replay.at(to);
  if (!after) return fail(after.error());
  const int code = report_doubts(replay, std::max(from, to), *after);
  const auto changes = difference(before->state, after->state);
  if (command.json) {
    Json list = Json::array();
    for (const RowDifference& change : changes) list.push_back(app::json_of(change));
    Json json = {{"from", from.value()}, {"to", to.value()}, {"changes", std::move(list)}};
    std::printf("%s\n", printed(json, 2).c_str());
    return code;
  }
  for (const RowDifference& change : changes) std::printf("%s\n", text_of(change).c_str());
  if (changes.empty()) std::printf("nothing changed\n");
  return code;
}

int cmd_log_replay(const ReplayOptions& command) {
  auto replay = Replay::open(command.directory);
  if (!replay) return fail(replay.error());
  return command.difference.empty() ? print_at(command, *replay)
                                    : print_difference(command, *replay);
}

}  // namespace

void add_log_replay(CliCommand log) {
  const auto options = std::make_shared<ReplayOptions>();
  const CliCommand command =
      log.add("replay", "Rebuild the cluster's state as it was, from a master's log",
              [options] { return cmd_log_replay(*options); });
  command.option("DIR", options->directory, "The directory of a master that is stopped").required();
  const CliOption to =
      command.number("--to", options->to, "The last position to include; default: the newest", 1);
  command.number("--diff", options->difference, "What changed between two positions", 1)
      .count(2, 2)
      .excludes(to);
  command.flag("--json", options->json, "JSON instead of text");
  command.footer(
      "Examples:\n"
      "  cluster log replay /var/lib/cluster/master-1\n"
      "  cluster log replay /var/lib/cluster/master-1 --to 4711 --json\n"
      "  cluster log replay /var/lib/cluster/master-1 --diff 4711 4800\n\n"
      "Any position that is still kept can be rebuilt. `cluster log dump` prints the entries\n"
      "themselves. Nothing in DIR is changed.");
}

}  // namespace cluster::app
