#include <sys/stat.h>

#include "tests/unit/client/embedded_cluster.hpp"

namespace cluster::test {
namespace {

using namespace std::chrono_literals;

std::string run_in_database(const Client& client, const std::string& script) {
  return std::string(value_of(client.exec_api().run("db.0", {"sh", "-c", script})).output.view());
}

void check_cancelled_backup(const Client& client, const std::string& directory) {
  std::stop_source stop;
  auto backup = client.with({.cancel = stop.get_token()})
                    .volume_api()
                    .back_up("db", directory,
                             {.command = {"sh", "-c", "echo half; echo $$ >pid; exec sleep 999"}});
  run_in_database(client, "until test -s pid; do sleep 0.02; done");
  stop.request_stop();
  const auto backup_result = error_of(std::move(backup));
  CHECK(backup_result.code == Errc::cancelled);
  CHECK(std::filesystem::is_empty(directory));
  run_in_database(client, "while kill -0 $(cat pid); do sleep 0.02; done");
}

// Nobody writes to the pipe.
void check_stalled_restore(const Client& client, const std::string& pipe) {
  REQUIRE(::mkfifo(pipe.c_str(), 0600) == 0);
  const Error late =
      error_of(client.with({.timeout = 500ms}).volume_api().restore("db", pipe, {.force = true}));
  CHECK(late.code == Errc::timed_out);
  CHECK(late.outcome == Outcome::not_applied);
  CHECK(run_in_database(client, "cat data/f") == "kept\n");
}

TEST_CASE("a client backs up, restores and removes volumes, and can cancel that", "[volumes]") {
  EmbeddedCluster nodes;
  const Client client = nodes.connect().with({.timeout = 40s});
  value_of(
      client.service_api().wait(value_of(client.service_api().deploy(value_of(JobSpec::parse(R"(
    name = "db"
    kind = "service"
    ordered = true
    shell = "exec sleep 999"
    volumes = [{ kind = "persistent", source = "data", target = "data" }]
    deployment = { healthy_for = "100ms" })"))))));
  run_in_database(client, "echo kept >data/f");
  const std::string directory = nodes.folder + "/backups";
  std::filesystem::create_directory(directory);
  CHECK(value_of(client.volume_api().list()).volumes.at(0).state == VolumeState::in_use);

  check_cancelled_backup(client, directory);
  check_stalled_restore(client, nodes.folder + "/pipe");

  const Error failed =
      error_of(client.volume_api().back_up("db", directory, {.command = {"cat", "nothing"}}));
  CHECK_THAT(failed.context, Catch::Contains("cat: nothing"));
  const BackupFile file =
      value_of(client.volume_api().back_up("db", directory, {.force = true})).files.at(0);
  CHECK(std::filesystem::file_size(file.place) == file.size);
  CHECK(value_of(client.volume_api().restore("db", directory, {.force = true}))
            .volumes.at(0)
            .instance == "db.0");
  value_of(client.service_api().wait(value_of(client.service_api().remove("db"))));
  CHECK(value_of(client.volume_api().remove("db.0.data")).at(0).hostname == "host-0");
}

}  // namespace
}  // namespace cluster::test
