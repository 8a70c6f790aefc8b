// Tests the calls of `Client` that find jobs, and say why they wait or have failed.
#include <atomic>
#include <optional>

#include "api/wire/member_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "tests/unit/client/intercepted_client.hpp"

namespace cluster::test {
namespace {

using FollowedTexts = std::vector<std::string>;

JobHandle submit_followed(const Client& client, const std::string& id, const std::string& name,
                          const std::string& shell = "true") {
  return value_of(client.job_api().submit(
      {.id = JobId(id), .name = name, .stages = {{.command = {.shell = shell}}}}));
}

TEST_CASE("a search for jobs applies each of its filters", "[client][jobs]") {
  EmbeddedCluster cluster(1, 0);
  const Client admin = cluster.connect();
  const FollowedTexts ids{"a1", "b1", "b2", "c1"};  // They order the jobs of one millisecond.
  for (const std::string& id : ids) submit_followed(admin, id, id.substr(0, 1));
  value_of(admin.job_api().wait(value_of(admin.job_api().stop(ids[1]))));
  const JobInfo last = value_of(admin.job_api().wait(value_of(admin.job_api().stop(ids[2]))));
  const auto found = [&](const JobSearchOptions& filter) {
    const JobSearch search = value_of(admin.job_api().search(filter));
    FollowedTexts selected;
    for (const JobInfo& job : search.jobs) selected.push_back(job.id);
    return selected;
  };

  CHECK(found({}) == ids);
  CHECK(found({.states = {"active", "failed"}}) == FollowedTexts{ids[0], ids[3]});
  CHECK(found({.name = "b"}) == FollowedTexts{ids[1], ids[2]});
  CHECK(found({.name = ids[1]}) == FollowedTexts{ids[1]});
  CHECK(found({.since = last.ended_at + std::chrono::seconds(1)}) == FollowedTexts{ids[0], ids[3]});
  CHECK(found({.states = {"stopped"}, .limit = 1}) == FollowedTexts{ids[2]});
  CHECK(found({.ended_max = 1}) == FollowedTexts{ids[0], ids[2], ids[3]});
  CHECK(value_of(admin.job_api().search({.limit = 0})).omitted == 4);
  CHECK(value_of(admin.with_project("shop").job_api().search({.limit = 0})).omitted == 0);
  CHECK(error_of(admin.job_api().search({.states = {"done"}})).code == Errc::invalid_argument);
  CHECK(value_of(admin.job_api().get("b")).id == ids[2]);
}

TEST_CASE("a failure has its last lines until the task succeeds", "[client][jobs]") {
  EmbeddedCluster cluster;
  const Client client = cluster.connect();
  value_of(client.job_api().wait(
      submit_followed(client, "f1", "flaky", R"(test $CLUSTER_ATTEMPT = 2 && exit
      seq 100; { seq 99999 | tr '\n' '\r'; printf '\n\377\n%02000d' 7; } >&2; exit 3)")));

  const auto failures = value_of(client.job_api().failures("flaky", {.lines = 3}));

  REQUIRE(failures.size() == 1);
  CHECK(failures[0].problem.empty());
  CHECK(failures[0].standard_output == FollowedTexts{"98", "99", "100"});
  const std::string cut = std::string(500, '0') + " ... " + std::string(499, '0') + "7";
  CHECK(failures[0].standard_error == FollowedTexts{"99999", "\xef\xbf\xbd", cut});
  CHECK(error_of(client.job_api().failures("other")).code == Errc::not_found);
  CHECK(error_of(client.job_api().failures("flaky", {.lines = 1001})).code ==
        Errc::invalid_argument);

  const Client cut_off =
      intercepted_client(cluster, [](admin::Envelope request, calls::Backend& network) {
        if (!request.agent) return network.send(std::move(request));
        return Op<wire::AdminBody>::ready(Error{Errc::unreachable, "no route"});
      });
  CHECK(value_of(cut_off.job_api().failures("flaky")).at(0).problem == "no route");

  value_of(client.job_api().wait(value_of(client.job_api().retry("flaky"))));
  CHECK(value_of(client.job_api().failures("flaky")).empty());
  CHECK(value_of(client.job_api().failures(failures[0].task.id)).size() == 1);
}

TEST_CASE("a watch pauses after a change in proportion to the job's size", "[client][jobs]") {
  EmbeddedCluster cluster(1, 0);
  const Client other = cluster.connect();
  const auto pause_with = [&](std::size_t stages) {
    JobSpec spec{.name = "long"};
    for (std::size_t i = 0; i < stages; ++i)
      spec.stages.push_back({.name = "s" + std::to_string(i), .command = {.shell = "true"}});
    const JobHandle job = value_of(other.job_api().submit(spec));
    std::atomic<Duration> pause{};
    const Client watcher =
        intercepted_client(cluster, [&](admin::Envelope request, calls::Backend& network) {
          const auto* get = request.body.get_if<wire::GetJob>();
          if (get != nullptr && get->until_end) pause = get->wait;
          return network.send(std::move(request));
        });
    auto steps = watcher.job_api().watch(job.id);
    value_of(steps.next());
    value_of(other.job_api().stop(job.id));
    CHECK(value_of(steps.next()).value().state == JobState::stopped);
    return pause.load();
  };

  CHECK(pause_with(1) == Duration::zero());
  const Duration shorter = pause_with(50);
  CHECK(shorter > Duration::zero());
  CHECK(pause_with(500) > 9 * shorter);
}

Op<wire::AdminBody> repeat_first_response(Op<wire::AdminBody> sent,
                                          std::optional<wire::AdminBody>* first) {
  auto response = co_await sent;
  if (!response || !response->is<wire::JobAnswer>()) co_return response;
  if (!*first) *first = *response;
  co_return **first;
}

TEST_CASE("a retry does not undo a correction that it has not read", "[client][jobs]") {
  EmbeddedCluster cluster(1, 0);
  const Client other = cluster.connect();
  value_of(other.volume_api().list_restores());  // This waits for the latest format.
  const auto stop = [&](const JobHandle& job) {
    return value_of(other.job_api().wait(value_of(other.job_api().stop(job.id))));
  };
  stop(submit_followed(other, "r1", "raced"));
  std::optional<wire::AdminBody> first;
  const Client stale =
      intercepted_client(cluster, [&](admin::Envelope request, calls::Backend& network) {
        if (!request.body.is<wire::GetJob>()) return network.send(std::move(request));
        return repeat_first_response(network.send(std::move(request)), &first);
      });
  const RerunOptions more_memory{.resources = value_of(Resources::parse("mem:512"))};
  value_of(stale.job_api().get("raced"));
  stop(value_of(
      other.job_api().rerun("raced", {.resources = value_of(Resources::parse("cpus:3"))})));

  CHECK(error_of(stale.job_api().rerun("raced", more_memory)).code == Errc::conflict);

  value_of(other.job_api().rerun("raced", more_memory));
  const JobInfo job = value_of(other.job_api().get("raced"));
  CHECK(job.spec.value().stages.at(0).resources == value_of(Resources::parse("cpus:3;mem:512")));
}

}  // namespace
}  // namespace cluster::test
