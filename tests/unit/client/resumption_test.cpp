// Interrupts the client's operations after each of their changes, and resumes them.
// tests/unit/migration does that for migrations.
#include <atomic>

#include "api/wire/admin_messages.hpp"
#include "tests/unit/client/intercepted_client.hpp"
#include "tests/unit/client/team_founder.hpp"

namespace cluster::test {
namespace {

// Its change with the number `at` is applied, but the response is lost: the call is `cancelled`,
// or finds `no_leader`.
class InterruptedClient {
 public:
  InterruptedClient(EmbeddedCluster& cluster, int at, Errc code)
      : state_(std::make_shared<State>()),
        client_(intercepted_client(cluster, std::bind_front(send, state_, at, code))
                    .with({.cancel = state_->stop.get_token()})) {}

  const Client& get() const { return client_; }
  bool was_interrupted() const { return state_->was_interrupted; }

 private:
  struct State {
    int changes = 0;
    std::atomic<bool> was_interrupted = false;
    std::stop_source stop;
  };

  static Op<wire::AdminBody> send(const std::shared_ptr<State>& state, int at, Errc code,
                                  admin::Envelope request, calls::Backend& network) {
    if (wire::is_read_only(request.body) || state->changes++ != at)
      return network.send(std::move(request));
    Promise<wire::AdminBody> promise;
    auto op = promise.op();
    network.send(std::move(request))
        .then([state, code, done = std::move(promise)](const Result<wire::AdminBody>&) mutable {
          state->was_interrupted = true;
          if (code == Errc::cancelled) state->stop.request_stop();
          done.complete(Error{code, "interrupted", Outcome::maybe});
        });
    return op;
  }

  std::shared_ptr<State> state_;
  Client client_;
};

struct ResumedOperation {
  std::function<void()> prepare;
  std::function<Result<void>(const Client&)> run;
  std::function<void()> check;
  int changes_min = 0;
};

// After its first change, an operation must survive a failover without being repeated.
void interrupt_each_change(EmbeddedCluster& cluster, Errc code, const ResumedOperation& operation) {
  for (int at = 0;; ++at) {
    CAPTURE(at, code);
    operation.prepare();
    const InterruptedClient client(cluster, at, code);
    Result<void> done = operation.run(client.get());
    if (!done && client.was_interrupted() && (code == Errc::cancelled || at == 0))
      done = operation.run(cluster.connect());
    value_of(done);
    operation.check();
    if (client.was_interrupted()) continue;
    CHECK(at >= operation.changes_min);
    return;
  }
}

template <class T>
Result<void> without_value(Op<T> op) {
  const auto result = op.get();
  return result ? Result<void>() : result.error();
}

JobSpec service_with_volume() {
  return value_of(JobSpec::parse(R"(
      name = "db"
      kind = "service"
      ordered = true
      shell = "exec sleep 600"
      volumes = ["data:data"]
      deployment = { healthy_for = "1ms" })"));
}

TEST_CASE("a site's drain and activation resume after each change", "[client][steps]") {
  const Errc code = GENERATE(Errc::cancelled, Errc::no_leader);
  EmbeddedCluster cluster(1, 2);
  const Client client = cluster.connect();
  for (const char* host : {"host-0", "host-1"})
    value_of(client.agent_api().label(host, {.labels = {{"cloud", "a"}}}));
  const auto drain = [](const Client& by) {
    return without_value(by.agent_api().drain_matching("cloud=a"));
  };
  const auto activate = [](const Client& by) {
    return without_value(by.agent_api().activate_matching("cloud=a"));
  };
  const auto check = [&](bool is_drained) {
    for (const AgentInfo& agent : value_of(client.agent_api().list())) {
      CHECK((is_drained ? agent.mode >= AgentMode::draining : agent.mode == AgentMode::active));
      CHECK(agent.labels.size() == (is_drained ? 2U : 1U));
    }
  };

  interrupt_each_change(cluster, code,
                        {[&] { value_of(activate(client)); }, drain, [&] { check(true); }, 6});
  interrupt_each_change(cluster, code,
                        {[&] { value_of(drain(client)); }, activate, [&] { check(false); }, 2});
}

TEST_CASE("a project's removal resumes after each change", "[client][steps]") {
  const Errc code = GENERATE(Errc::cancelled, Errc::no_leader);
  EmbeddedCluster cluster;
  const Client client = cluster.connect();
  ChangeOptions options;
  const auto fill = [&] {
    options.idempotency_key += "k";
    value_of(client.project_api().create("shop"));
    value_of(client.service_api().wait(
        value_of(client.with_project("shop").service_api().deploy(service_with_volume()))));
    value_of(client.secret_api().set("shop~password", Bytes("x")));
  };
  const auto remove = [&](const Client& by) {
    return by.project_api().remove("shop", {.volumes = true}, options).get();
  };
  const auto check = [&] {
    CHECK(error_of(client.project_api().get("shop")).code == Errc::not_found);
    CHECK(value_of(client.volume_api().list()).volumes.empty());
    CHECK(value_of(client.secret_api().list()).empty());
  };

  interrupt_each_change(cluster, code, {fill, remove, check, 5});
}

TEST_CASE("a team's removal resumes after each change", "[client][steps][teams]") {
  const Errc code = GENERATE(Errc::cancelled, Errc::no_leader);
  EmbeddedCluster cluster;
  const Client client = cluster.connect();
  const auto fill = [&] {
    const std::string role = value_of(found_team(cluster, "shop")).role;
    value_of(client.service_api().wait(
        value_of(client.with_project("shop").service_api().deploy(service_with_volume()))));
    value_of(client.secret_api().set("shop~password", Bytes("x")));
    value_of(client.job_api().submit(value_of(
        JobSpec::parse("name = 'outside'\nshell = 'true'\ncpus = 99\nrole = '" + role + "'"))));
  };
  const auto remove = [&](const Client& by) {
    const auto done = by.project_api().remove_team("shop", {.volumes = true}).get();
    return !done && done.error().code == Errc::not_found ? Result<void>() : done;
  };
  const auto check = [&] {
    CHECK(value_of(client.project_api().list_teams()).empty());
    CHECK(value_of(client.volume_api().list()).volumes.empty());
    CHECK(value_of(client.secret_api().list()).empty());
    CHECK(value_of(client.job_api().list()).empty());
  };

  interrupt_each_change(cluster, code, {fill, remove, check, 8});
}

TEST_CASE("an application resumes after each change, and starts no job twice", "[client][steps]") {
  const Errc code = GENERATE(Errc::cancelled, Errc::no_leader);
  EmbeddedCluster cluster;
  const Client client = cluster.connect();
  ApplicationSpec spec;
  const ApplicationOptions options{.name = GENERATE(as<std::string>{}, "", "named")};
  spec.secrets["password"] = Bytes("x");
  spec.jobs = {{.spec = service_with_volume()},
               {.spec = value_of(JobSpec::parse("name = 'setup'\nshell = 'true'"))}};
  const auto deploy = [&](const Client& by) -> Result<void> {
    for (auto events = by.application_api().deploy(spec, options);;) {
      const auto event = events.next().get();
      if (!event) return event.error();
      if (!*event) return {};
    }
  };
  const auto check = [&] {
    const Client scoped = client.with_project(spec.project);
    CHECK(value_of(scoped.job_api().get("setup")).state == JobState::succeeded);
    CHECK(value_of(scoped.job_api().list()).size() == 2);
    CHECK(value_of(scoped.secret_api().list()).size() == 1);
    value_of(scoped.service_api().remove("db"));
  };

  interrupt_each_change(cluster, code, {[&] { spec.project += "a"; }, deploy, check, 6});
}

TEST_CASE("a machine's replacement gives data up only on request, and resumes", "[client][steps]") {
  EmbeddedCluster cluster(1, 2, ClusterUid(7), std::chrono::seconds(2));
  const Client client = cluster.connect();
  value_of(client.service_api().wait(value_of(client.service_api().deploy(service_with_volume()))));
  const std::string host = value_of(client.volume_api().list()).volumes.at(0).hostname;
  Node& lost = cluster.nodes[host == "host-0" ? 1 : 2];
  value_of(lost.stop_agent(true));
  lost.close();
  while (value_of(client.agent_api().get(host)).is_connected) {
  }
  CHECK_THAT(error_of(client.agent_api().replace_machine(host)).context,
             Catch::Contains("no backup of db.0.data"));
  CHECK(value_of(client.agent_api().get(host)).state != AgentPresence::gone);
  const auto replace = [&](const Client& by) {
    return without_value(by.agent_api().replace_machine(host, {.allow_empty = true}));
  };
  const auto check = [&] {
    CHECK(value_of(client.agent_api().get(host)).state == AgentPresence::gone);
  };

  interrupt_each_change(cluster, Errc::cancelled, {[] {}, replace, check, 1});
}

TEST_CASE("a backup and a restore can be repeated after each request", "[client][steps]") {
  EmbeddedCluster cluster;
  const Client client = cluster.connect();
  value_of(client.service_api().wait(value_of(client.service_api().deploy(service_with_volume()))));
  value_of(client.exec_api().run("db.0", {"sh", "-c", "echo saved >data/marker"}));
  value_of(client.service_api().wait(value_of(client.service_api().remove("db"))));
  std::string file;
  for (const auto& entry :
       std::filesystem::recursive_directory_iterator(cluster.folder + "/1/agent/volumes")) {
    if (entry.path().filename() == "marker") file = entry.path();
  }
  REQUIRE_FALSE(file.empty());
  std::string place = cluster.folder + "/backup";
  const auto back_up = [&](const Client& by) {
    return without_value(by.volume_api().back_up("db.0.data", place, {.force = true}));
  };
  const auto restore = [&](const Client& by) {
    return without_value(by.volume_api().restore("db.0.data", place, {.force = true}));
  };
  const auto spoil = [&] { std::ofstream(file) << "spoiled"; };
  const auto check_restored = [&] {
    std::string contents;
    std::ifstream(file) >> contents;
    CHECK(contents == "saved");
  };
  const auto check_saved = [&] {
    spoil();
    value_of(restore(client));
    check_restored();
  };

  interrupt_each_change(cluster, Errc::cancelled, {[&] { place += "x"; }, back_up, check_saved, 4});
  interrupt_each_change(cluster, Errc::cancelled, {spoil, restore, check_restored, 4});
}

}  // namespace
}  // namespace cluster::test
