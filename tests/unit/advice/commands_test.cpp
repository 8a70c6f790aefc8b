// The real program must accept each command that `doctor` or the runbook prints.
#include <cstdint>
#include <set>
#include <string>

#include "base/files/subprocess.hpp"
#include "base/files/whole_file.hpp"
#include "client/advice/remedies.hpp"
#include "tests/catch.hpp"

namespace cluster::calls {
namespace {

void fill_in(std::string& command, const std::string& placeholder, const std::string& value) {
  if (const auto at = command.find(placeholder); at != std::string::npos)
    command.replace(at, placeholder.size(), value);
}

// Nothing is carried out. Most commands end at an unknown context. Those that work on this machine
// get an unknown option, which must be the first one that the program rejects.
void check_parses(std::string command) {
  fill_in(command, "sudo ", "");
  if (!command.starts_with("cluster ")) return;
  fill_in(command, "HOST:PORT", "127.0.0.1:1");
  fill_in(command, "NEW", "4");
  fill_in(command, "PLACE", "/backups");
  const std::set<std::string> local{"create", "doctor",  "join",    "leave", "log", "master",
                                    "node",   "recover", "restore", "up",    "down"};
  const std::string words = command.substr(command.find(' ') + 1);
  const bool is_local = local.contains(words.substr(0, words.find(' ')));
  const auto shell = agentlib::Subprocess::start(
      {.arguments = {"sh", "-c", "\"$0\" " + words + (is_local ? " --nowhere" : "") + " 2>&1",
                     CLUSTER_TEST_PROGRAM},
       .environment = {{"HOME", "/nonexistent"}, {"CLUSTER_CONTEXT", "nowhere"}}});
  REQUIRE(shell);
  CAPTURE(command);
  CHECK_THAT(agentlib::read_rest((*shell)->output(), SIZE_MAX).value_or(""),
             Catch::Contains("nowhere"));
}

TEST_CASE("the program accepts the command of each remedy", "[doctor]") {
  const WallTime time(std::chrono::milliseconds(1'800'000'000'123));
  Remedy remedy{.name = "shop",
                .id = "1f",
                .instance = "shop~db.0",
                .agent = "agent-1",
                .member = NodeId(2),
                .address = "127.0.0.1:1",
                .directory = "/it's a/node",
                .replacement = ReplaceMachineOptions{.dry_run = true,
                                                     .not_before = time,
                                                     .allow_older = true,
                                                     .allow_empty_for = {"shop~a", "-b"},
                                                     .replicas = ReplicaRestore::rebuild},
                .recovery = RecoverVolumeOptions{.id = "1f",
                                                 .force = true,
                                                 .not_before = time,
                                                 .allow_older = true,
                                                 .replicas = ReplicaRestore::alone}};
  std::set<std::string> commands;
  for (std::size_t kind = 0; kind < Words<RemedyKind>::all.size(); ++kind) {
    remedy.kind = static_cast<RemedyKind>(kind);
    for (const bool is_joined : {false, true})
      commands.insert(command_of_remedy(remedy, is_joined));
  }
  remedy.name = "-odd; $name";
  for (const RemedyKind kind : {RemedyKind::remove_volume, RemedyKind::recover_volume}) {
    remedy.kind = kind;
    commands.insert(command_of_remedy(remedy, true));
  }
  for (const std::string& command : commands) check_parses(command);
}

TEST_CASE("the program accepts the commands of the runbook", "[doctor]") {
  const std::string page =
      agentlib::read_file(std::string(CLUSTER_DOCS) + "/operations/runbook.md").value_or("");
  std::set<std::string> commands;
  for (const char* start : {"`cluster ", "`sudo cluster "}) {
    for (auto at = page.find(start); at != std::string::npos; at = page.find(start, at + 1))
      commands.insert(page.substr(at + 1, page.find('`', at + 1) - at - 1));
  }
  CHECK(commands.size() > 20);
  for (std::string command : commands) {
    fill_in(command, "\n", " ");
    fill_in(command, "A --to B", "1 --to 2");
    check_parses(command);
  }
}

}  // namespace
}  // namespace cluster::calls
