// Masters compare their states over real sockets and disks. One state differs, because that master
// keeps less history. Any other error would look the same.
#include <unistd.h>

#include <array>
#include <filesystem>
#include <fstream>
#include <future>
#include <iterator>
#include <optional>
#include <thread>

#include "api/admin/client.hpp"
#include "api/model/format.hpp"
#include "cluster/runtime.hpp"
#include "node/master_node.hpp"
#include "tests/catch.hpp"
#include "tests/unit/sockets.hpp"

using namespace cluster;
using Catch::Contains;
using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

constexpr std::size_t masters = 3;
constexpr Duration patience = seconds(120);

class Masters {
 public:
  // `limits_of_last` applies to the last master. Without them, that member is only a log, which
  // founds the cluster but never reports its formats.
  explicit Masters(std::optional<RegistryLimits> limits_of_last) {
    std::string path = std::filesystem::temp_directory_path() / "cluster-digest-XXXXXX";
    REQUIRE(::mkdtemp(path.data()) != nullptr);
    folder_ = path;
    for (std::size_t i = 0; i < masters; ++i) {
      peers_.push_back({NodeId(i + 1), {"127.0.0.1", test::free_port()}});
    }
    for (std::size_t i = 0; i + 1 < masters; ++i) start(i, RegistryLimits{});
    if (limits_of_last) {
      start(masters - 1, *limits_of_last);
    } else {
      bare_log_.emplace(Log::open(runtimes_.back(), log_options(masters - 1)).value());
    }
    client_ = std::make_unique<admin::Client>(own_.host(),
                                              std::vector{peers_[0].endpoint, peers_[1].endpoint});
  }
  ~Masters() {
    bare_log_.reset();
    for (auto& one : nodes_) one.reset();
    std::filesystem::remove_all(folder_);
  }

  template <class Answer>
  Result<Answer> ask(wire::AdminBody question) {
    return admin::expect<Answer>(client_->ask(std::move(question), patience).get());
  }
  void remove_last() {
    const auto removed = nodes_[0]->log().change_members({RemoveMember{peers_.back().id}}).get();
    if (!removed) FAIL(removed.error().message());
  }
  Result<wire::Done> submit(const JobSpec& job, Duration timeout) {
    return admin::expect<wire::Done>(client_->ask(wire::SubmitJobRequest{job}, timeout).get());
  }
  // Makes the first master lead, because the test's requests must not go to the one that differs.
  void let_first_lead() {
    for (auto end = std::chrono::steady_clock::now() + patience;
         std::chrono::steady_clock::now() < end;) {
      auto status = ask<wire::MasterStatus>(wire::GetStatus{});
      if (status && status->leader == NodeId(1)) return;
      static_cast<void>(ask<wire::LeaderAnswer>(wire::TransferLeadershipRequest{NodeId(1)}));
      std::this_thread::sleep_for(milliseconds(20));  // poll
    }
    FAIL("member 1 does not lead");
  }
  // Ends a job. A state without room for ended jobs then forgets it.
  void end_job(const std::string& id) {
    JobSpec job{.id = JobId(id), .name = id, .kind = JobKind::service};
    StageSpec stage{.name = "s"};
    stage.command.argv = {"true"};
    stage.resources.set("cpus", Scalar::whole(1));
    job.stages = {stage};
    auto submitted = client_->ask(wire::SubmitJobRequest{job}, patience).get();
    if (!submitted) FAIL(submitted.error().message());
    auto stopped = client_->ask(wire::StopJobRequest{job.id}, patience).get();
    if (!stopped) FAIL(stopped.error().message());
  }
  double metric(std::size_t i, const std::string& name) {
    Metrics all;
    runtime::run_on_node(runtimes_[i].host(), [&] { all = nodes_[i]->metrics(); });
    for (const Metric& one : all) {
      if (one.name == name) return one.value;
    }
    return -1;
  }
  bool comes_to(std::size_t i, const std::string& name, double value) {
    for (auto end = std::chrono::steady_clock::now() + patience;
         std::chrono::steady_clock::now() < end;) {
      if (metric(i, name) >= value) return true;
      std::this_thread::sleep_for(milliseconds(20));  // poll
    }
    return false;
  }
  std::future<Error>& failure(std::size_t i) { return failures_[i]; }
  std::string directory(std::size_t i) const { return folder_ + "/" + std::to_string(i + 1); }

 private:
  LogOptions log_options(std::size_t i) const {
    LogOptions log;
    log.self = peers_[i].id;
    log.members = peers_;
    log.cluster = ClusterUid(77);
    log.directory = directory(i);
    log.election_timeout = seconds(3);
    log.heartbeat_interval = milliseconds(50);
    return log;
  }
  void start(std::size_t i, RegistryLimits limits) {
    node::MasterNodeOptions options{.version = "test"};
    options.log = log_options(i);
    options.digest_interval = milliseconds(100);
    states_[i] = std::make_unique<registry::RegistryDriver>(runtimes_[i].host(), limits);
    auto started = node::MasterNode::start(runtimes_[i].host(), *states_[i], options,
                                           NodeComposition(NodeFeature::all()));
    if (!started) FAIL(started.error().message());
    nodes_[i] = *std::move(started);
    auto said = std::make_shared<std::promise<Error>>();
    failures_[i] = said->get_future();
    nodes_[i]->on_failed([said](const Error& error) { said->set_value(error); });
  }
  static Runtime make_runtime() {
    return Runtime::threads({.security = cluster::Insecure{}, .deliver_on_node_thread = true});
  }

  std::array<Runtime, masters> runtimes_{make_runtime(), make_runtime(), make_runtime()};
  Runtime own_ = make_runtime();
  std::string folder_;
  std::vector<Peer> peers_;
  std::array<std::unique_ptr<registry::RegistryDriver>, masters> states_;
  std::array<std::unique_ptr<node::MasterNode>, masters> nodes_;
  std::optional<Log> bare_log_;
  std::array<std::future<Error>, masters> failures_;
  // Connects to the first two masters, because the last one may be wrong.
  std::unique_ptr<admin::Client> client_;
};

}  // namespace

TEST_CASE("masters with the same state agree, again and again", "[node][digest]") {
  Masters cluster{RegistryLimits{}};
  cluster.let_first_lead();
  cluster.end_job("one");
  for (std::size_t i = 0; i < masters; ++i) {
    CHECK(cluster.comes_to(i, "cluster_registry_digest_agreed_total", 1));
  }
  cluster.end_job("two");
  for (std::size_t i = 0; i < masters; ++i) {
    CHECK(cluster.comes_to(i, "cluster_registry_digest_agreed_total", 2));
    CHECK(cluster.metric(i, "cluster_registry_digest_differences_total") == 0);
    CHECK(cluster.failure(i).wait_for(seconds(0)) == std::future_status::timeout);
  }
}

TEST_CASE("masters that all read the newest format come to have it", "[node][format]") {
  Masters cluster{RegistryLimits{}};
  cluster.let_first_lead();
  for (std::size_t i = 0; i < masters; ++i) {
    CHECK(cluster.comes_to(i, "cluster_registry_format", registry::format_newest()));
    CHECK(cluster.metric(i, "cluster_registry_format_newest") == registry::format_newest());
  }
  cluster.end_job("one");
}

TEST_CASE("a new cluster takes no batch before it can keep its results", "[node][format]") {
  Masters cluster{std::nullopt};
  cluster.let_first_lead();
  StageSpec stage{.name = "s"};
  stage.command.argv = {"true"};
  stage.resources.set("cpus", Scalar::whole(1));
  const JobSpec job{.id = JobId("j"), .name = "j", .kind = JobKind::batch, .stages = {stage}};

  const auto early = cluster.submit(job, seconds(6));
  REQUIRE_FALSE(early);
  CHECK_THAT(early.error().context, Contains("all its masters have agreed"));
  cluster.remove_last();

  REQUIRE(cluster.submit(job, patience));
  const auto stored = cluster.ask<wire::JobAnswer>(wire::GetJob{.job = job.id});
  REQUIRE(stored);
  CHECK(stored->job.stages.size() == 1);
}

TEST_CASE(
    "a master whose state is not that of the others names the first row that differs, and "
    "stops for good",
    "[node][digest]") {
  Masters cluster{RegistryLimits{.ended_jobs_kept = 0}};
  cluster.let_first_lead();
  cluster.end_job("forgotten");

  auto& failed = cluster.failure(masters - 1);
  REQUIRE(failed.wait_for(patience) == std::future_status::ready);
  const Error error = failed.get();
  CHECK(error.code == Errc::corrupt);
  CHECK_THAT(error.context, Contains("is not that of the other masters"));
  CHECK_THAT(error.context, Contains("job forgotten"));
  std::string told;
  for (const auto& entry : std::filesystem::directory_iterator(cluster.directory(masters - 1))) {
    if (entry.path().filename().string().starts_with("digest-mismatch-")) {
      std::ifstream file(entry.path());
      told.assign(std::istreambuf_iterator<char>(file), {});
    }
  }
  CHECK_THAT(told, Contains("job forgotten\nhere:  (none)\nthere: ("));

  // The others continue and know the difference.
  for (std::size_t i = 0; i + 1 < masters; ++i) {
    CHECK(cluster.comes_to(i, "cluster_registry_digest_differences_total", 1));
    CHECK(cluster.failure(i).wait_for(seconds(0)) == std::future_status::timeout);
  }
  cluster.end_job("after");
}
