// Real nodes on loopback that create, join, renew, rotate and revoke.
#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <fstream>
#include <future>
#include <list>
#include <thread>

#include "api/pki/holder/channel.hpp"
#include "api/pki/holder/folder.hpp"
#include "api/pki/token.hpp"
#include "cluster/certificates.hpp"
#include "cluster/contexts.hpp"
#include "cluster/credentials.hpp"
#include "runtime/host.hpp"
#include "runtime/net/socket.hpp"
#include "runtime/transport.hpp"
#include "tests/unit/client/embedded_cluster.hpp"

namespace cluster::test {
namespace {

using namespace std::chrono_literals;
using Catch::Contains;
using runtime::Lane;

// Polls until the condition holds.
bool becomes(const std::function<bool()>& is_true) {
  const auto deadline = std::chrono::steady_clock::now() + 40s;
  while (!is_true()) {
    if (std::chrono::steady_clock::now() > deadline) return false;
    std::this_thread::sleep_for(20ms);
  }
  return true;
}

struct Machine {
  void start(Security security = {}) {
    runtime.emplace(Runtime::threads({.security = std::move(security)}));
    node = value_of(Node::open(*runtime, options));
    node->on_failed([this](const Error&) { has_failed = true; });
  }
  void stop() {
    node.reset();
    runtime.reset();
  }
  std::string folder() const { return options.directory + "/pki"; }
  CertificateInfo certificate() const { return value_of(read_certificate(folder() + "/cert.pem")); }
  AgentId agent() const { return node->status().agent->id; }

  NodeOptions options;
  std::atomic<bool> has_failed = false;
  std::optional<Runtime> runtime;
  std::optional<Node> node;
};

struct Site {
  Site() { REQUIRE(::mkdtemp(folder.data()) != nullptr); }
  ~Site() {
    machines.clear();
    std::filesystem::remove_all(folder);
  }

  Machine& prepare(IdentityKind kind) {
    NodeOptions& options = machines.emplace_back().options;
    options.directory = folder + "/" + std::to_string(machines.size());
    options.members.stable = 0s;
    options.service_addresses = "none";
    if (kind == IdentityKind::master) {
      options.listen = {"127.0.0.1", free_port()};
    } else {
      options.is_member = false;
      options.agent = AgentOptions{
          .supervisor = CLUSTER_TEST_SUPERVISOR, .cgroups = false, .stop_timeout = 100ms};
    }
    return machines.back();
  }
  Machine& start(IdentityKind kind, Enrollment enrollment) {
    Machine& machine = prepare(kind);
    machine.options.enrollment = std::move(enrollment);
    machine.start();
    value_of(machine.node->wait_until_serving());
    return machine;
  }
  Machine& create() { return start(IdentityKind::master, {.create = true}); }
  Machine& join(IdentityKind kind) { return start(kind, {.token = token({.kind = kind})}); }
  Credentials login(const std::string& user) {
    return value_of(Credentials::enroll(
        folder + "/" + user,
        {.token = token({.kind = IdentityKind::user, .user = user, .rights = {"viewer"}})}));
  }

  Client admin() { return machines.front().node->client().with({.timeout = 40s}); }
  std::string token(const JoinTokenOptions& options = {}) {
    return value_of(admin().authority_api().create_join_token(options)).token;
  }
  void await_voters() {
    REQUIRE(becomes([&] { return machines.front().node->status().voters == 3; }));
  }

  std::string folder = std::filesystem::temp_directory_path() / "cluster-pki-XXXXXX";
  std::list<Machine> machines;
};

// Silent connections with the certificate files of a folder.
class Sessions final : private runtime::SessionHandler {
 public:
  explicit Sessions(const Tls& tls) : runtime_(Runtime::threads({.security = tls})) {}
  explicit Sessions(const std::string& folder)
      : runtime_(Runtime::threads({.security = Tls{certificate_files(certificates_in(folder))}})) {}

  Endpoint listen(Lane lane) {
    Endpoint endpoint;
    runtime::run_on_node(runtime_.host(), [&] {
      runtime::Transport& transport = runtime_.host().transport();
      const auto listener = transport.listen({"127.0.0.1", 0}).value();
      transport.serve(listener, lane, this);
      endpoint = transport.endpoint(listener);
    });
    return endpoint;
  }

  bool open(const Endpoint& to, Lane lane) {
    const int before = opened;
    const int ended = closed;
    runtime::run_on_node(runtime_.host(),
                         [&] { runtime_.host().transport().dial(to, lane, *this); });
    REQUIRE(becomes([&] { return opened > before || closed > ended; }));
    return opened > before;
  }

  std::atomic<int> opened = 0;
  std::atomic<int> closed = 0;

 private:
  void on_open(runtime::SessionId, const Endpoint&) override { ++opened; }
  void on_message(runtime::SessionId, Bytes) override {}
  void on_close(runtime::SessionId, const Error&) override { ++closed; }

  Runtime runtime_;
};

TEST_CASE("a failed join names its cause, leaves nothing, and is audited and limited",
          "[pki][nodes]") {
  Site site;
  site.create();
  const std::string used = site.token();
  const std::string id =
      value_of(Credentials::enroll(site.folder + "/first", {.token = used})).identity().id;
  const auto failure = [&](const pki::Token& token) {
    const auto result =
        Credentials::enroll(site.folder + "/new/node", {.token = pki::encode_token(token)});
    REQUIRE_FALSE(result);
    CHECK_FALSE(std::filesystem::exists(site.folder + "/new"));
    return result.error().context;
  };
  const pki::Token good = *pki::decode_token(used);
  const pki::Token wrong{good.kind, good.fingerprint, std::string(32, '0'), good.addresses};

  // This is what a crash before the last write leaves.
  std::filesystem::remove(site.folder + "/first/pki/identity.json");
  CHECK(value_of(Credentials::enroll(site.folder + "/first", {.token = used})).identity().id == id);
  CHECK_THAT(failure(good), Contains("used up"));
  CHECK_THAT(failure(wrong), Contains("is not known"));
  CHECK_THAT(failure({good.kind, std::string(64, '0'), good.secret, good.addresses}),
             Contains("fingerprint"));
  CHECK_THAT(failure({good.kind, good.fingerprint, good.secret, {{"127.0.0.1", free_port()}}}),
             Contains("refused"));
  CHECK(becomes([&] { return failure(wrong).starts_with("too many joins"); }));
  const auto audit = value_of(site.admin().access_api().audit());
  CHECK(std::ranges::count_if(
            audit, [](const auto& row) { return row.what.starts_with("join with token"); }) == 1);
  CHECK(
      std::ranges::any_of(audit, [](const auto& row) { return row.refused.ends_with("used up"); }));
}

TEST_CASE("revocation ends the connections of users, agents and masters on every lane",
          "[pki][nodes]") {
  Site site;
  const Endpoint first = site.create().options.listen;
  const Endpoint second = site.join(IdentityKind::master).options.listen;
  Machine& third = site.join(IdentityKind::master);
  const Endpoint agent = site.join(IdentityKind::agent).node->status().agent->endpoint;
  Machine& stolen = site.join(IdentityKind::agent);
  const Credentials alice = site.login("alice");
  site.await_voters();
  CHECK(std::filesystem::exists(third.folder() + "/secrets.key"));
  CHECK_FALSE(std::filesystem::exists(stolen.folder() + "/secrets.key"));
  CHECK(pki::Folder(stolen.options.directory).load()->trust.signing_key.data.empty());
  CHECK(stolen.certificate().names == std::vector{"cluster:agent:" + stolen.agent().value()});
  const auto check_revocation = [&](const std::string& folder,
                                    const std::function<void()>& revoke) {
    CAPTURE(folder);
    const std::vector<std::pair<Endpoint, Lane>> targets{
        {first, Lane::log},         {second, Lane::log},      {second, Lane::admin},
        {first, Lane::agent},       {first, Lane::scheduler}, {first, Lane::forming},
        {agent, Lane::agent_admin}, {first, Lane::relay}};
    Sessions sessions(folder);
    for (const auto& [to, lane] : targets) REQUIRE(sessions.open(to, lane));
    revoke();
    REQUIRE(becomes([&] { return sessions.closed == sessions.opened; }));
    for (const auto& [to, lane] : targets) CHECK_FALSE(sessions.open(to, lane));
  };

  Sessions as_third(third.folder());
  const Endpoint impostor = as_third.listen(Lane::admin);
  Sessions bob(site.login("bob").tls());
  REQUIRE(bob.open(impostor, Lane::admin));

  check_revocation(alice.folder(),
                   [&] { value_of(site.admin().authority_api().revoke_identity("alice")); });
  check_revocation(stolen.folder(), [&] {
    value_of(site.admin().agent_api().drain(stolen.agent().value()));
    value_of(site.admin().agent_api().wait_until_drained(stolen.agent().value()));
    value_of(site.admin().agent_api().remove(stolen.agent().value()));
  });
  check_revocation(third.folder(), [&] {
    value_of(site.admin().master_api().change_members({.remove = {NodeId(3)}}));
  });

  CHECK(becomes([&] { return stolen.has_failed && third.has_failed; }));
  CHECK(becomes([&] { return bob.closed == 1; }));
  CHECK_FALSE(bob.open(impostor, Lane::admin));
  CHECK(alice.refresh(30s).error().code == Errc::permission);
  CHECK(site.login("alice").identity().id != alice.identity().id);
}

TEST_CASE("copies call each other with their certificates, and only members may", "[pki][nodes]") {
  Site site;
  Machine& first = site.create();
  Machine& second = site.join(IdentityKind::master);
  Work callee = value_of(first.node->open_work({.member = "first", .ttl = 10s}));
  const Work caller = value_of(second.node->open_work({.member = "second", .ttl = 10s}));
  value_of(callee.serve("count", [](IncomingCall call) -> Op<Bytes> {
    std::size_t size = call.body().size();
    while (const auto part = (co_await call.read()).value()) size += part->size();
    co_return Bytes(call.caller() + " " + std::to_string(size));
  }));
  const Bytes megabyte(std::string(1'000'000, 'm'));

  OutgoingCall upload = caller.open_call("first", "count", megabyte);
  for (int i = 0; i < 20; ++i) value_of(upload.write(megabyte));
  CHECK(value_of(upload.response()).view() == "second 21000000");

  for (const std::string& folder :
       {site.login("alice").folder(), site.join(IdentityKind::agent).folder()}) {
    Sessions stranger(folder);
    stranger.open(first.options.listen, Lane::calls);
    CHECK(becomes([&] { return stranger.closed == 1; }));
  }

  CHECK(value_of(caller.call("first", "count")).view() == "second 0");
  value_of(site.admin().master_api().change_members({.remove = {NodeId(2)}}));
  CHECK(becomes([&] { return !caller.call("first", "count", {}, {.timeout = 1s}).get(); }));
}

TEST_CASE("a follower forwards the renewals of those who miss the leader, and nobody else can",
          "[pki][nodes]") {
  Site site;
  const Endpoint leader = site.create().options.listen;
  const Endpoint follower = site.join(IdentityKind::master).options.listen;
  const Machine& agent = site.join(IdentityKind::agent);
  const pki::HolderState state = value_of(pki::Folder(agent.options.directory).load());
  const auto ask_only = [](const Endpoint& master, const Tls& tls, const pki::Request& request) {
    Runtime own = Runtime::threads({.security = tls});
    const auto verify = [&](const pki::Greeting& greeting) {
      return greeting.endpoint == master ? Result<void>() : Error{Errc::unreachable, "cut off"};
    };
    const auto choose = [&](const pki::Greeting&) { return request; };
    return pki::Channel(own.host()).ask({{master}, verify, choose, own.host().now() + 30s});
  };
  const Tls of_agent{certificate_files(certificates_in(agent.folder()))};
  pki::Request request = state.renewal();
  CHECK(becomes([&] {
    const auto renewed = ask_only(follower, of_agent, request);
    return renewed && renewed->identity.id == state.identity.id && !renewed->certificate.empty() &&
           renewed->trust->signing_key.data.empty();
  }));

  CHECK_FALSE(ask_only(follower, of_agent, {.verb = pki::Verb::join, .secret = "guessed"}));

  request.verb = pki::Verb::forward;
  request.certificate = state.certificate;
  CHECK_FALSE(ask_only(leader, site.login("alice").tls(), request));
}

TEST_CASE("a folder whose disk hangs holds up no connection", "[pki]") {
  const Site site;
  const pki::Folder folder(site.folder);
  REQUIRE(folder.create());
  const std::string pipe = folder.path_of("pipe");  // Opening it waits for a writer.
  REQUIRE(::mkfifo(pipe.c_str(), 0600) == 0);
  std::atomic<pid_t> reader = 0;
  const std::jthread reading([&] {
    reader = ::gettid();
    static_cast<void>(folder.read("pipe"));
  });
  CHECK(becomes([&] {
    std::string number, name, state;
    std::ifstream("/proc/self/task/" + std::to_string(reader) + "/stat") >> number >> name >> state;
    return state == "S";
  }));

  auto listening = std::async(std::launch::async, [] {
    return net::open_listener({"127.0.0.1", 0});
  });

  CHECK(listening.wait_for(20s) == std::future_status::ready);
  std::ofstream(pipe).close();
}

TEST_CASE("a rotation waits for masters, outlasts its leader, and absent holders catch up",
          "[pki][nodes]") {
  Site site;
  Machine& first = site.create();
  Machine& second = site.join(IdentityKind::master);
  site.join(IdentityKind::master);
  Machine& agent = site.join(IdentityKind::agent);
  const std::string laptop = site.login("alice").folder();
  const std::string early_token = site.token();
  site.await_voters();
  const bool disconnects = GENERATE(false, true);
  Sessions sessions(laptop);
  REQUIRE(sessions.open(agent.node->status().agent->endpoint, Lane::agent_admin));

  second.stop();
  const auto before = value_of(site.admin().authority_api().rotate({.disconnect = disconnects}));
  REQUIRE(becomes([&] {
    return value_of(site.admin().authority_api().get()).waiting_for ==
           std::vector<std::string>{"master 2"};
  }));
  first.stop();
  second.start();
  first.start();
  const auto after = value_of(site.admin().authority_api().wait_until_rotated());

  CHECK(after.fingerprint != before.fingerprint);
  CHECK(agent.certificate().issuer == value_of(parse_certificate(after.certificates)).common_name);
  CHECK(becomes([&] {
    return pki::Folder(agent.options.directory).load()->trust.authorities == after.certificates;
  }));
  CHECK(becomes([&] { return sessions.closed == (disconnects ? 1 : 0); }));
  CHECK_FALSE(sessions.open(first.options.listen, Lane::admin));
  value_of(Credentials::enroll(site.folder + "/late", {.token = early_token, .timeout = 30s}));
  value_of(value_of(Credentials::open(site.folder + "/alice")).refresh(30s));
  CHECK(sessions.open(first.options.listen, Lane::admin));
}

TEST_CASE("certificates renew themselves, also after the cluster was off beyond their expiry",
          "[pki][nodes]") {
  Site site;
  site.create();
  site.join(IdentityKind::master);
  site.join(IdentityKind::master);
  site.join(IdentityKind::agent);
  const Credentials alice = site.login("alice");
  site.await_voters();
  const auto now = [] { return std::chrono::system_clock::now(); };

  value_of(site.admin().authority_api().configure({.certificate_lifetime = 4s}));
  for (Machine& machine : site.machines)
    REQUIRE(becomes([&] { return machine.certificate().valid_until < now() + 1h; }));
  for (Machine& machine : site.machines) machine.stop();
  for (Machine& machine : site.machines)
    REQUIRE(becomes([&] { return machine.certificate().valid_until < now(); }));
  for (Machine& machine : site.machines) {
    machine.options.enrollment = {};
    machine.start();
  }

  for (Machine& machine : site.machines) value_of(machine.node->wait_until_serving());
  CHECK(becomes([&] {
    return alice.identity().expires_at > now() && alice.identity().expires_at < now() + 1h;
  }));
}

TEST_CASE("the client of a member's context works in the team's project", "[pki][nodes][teams]") {
  Site site;
  site.create();
  value_of(site.admin().access_api().grant("root", {"admin"}));
  const TeamInfo team =
      value_of(site.admin().project_api().create_team("shop", {.members = {"alice"}}));
  value_of(Credentials::enroll(site.folder + "/cluster/contexts/work",
                               {.token = team.members.at(0).invitation}));
  ::setenv("XDG_CONFIG_HOME", site.folder.c_str(), 1);
  const auto alice = ContextClient::open("work");
  ::unsetenv("XDG_CONFIG_HOME");
  REQUIRE(alice);

  value_of(alice->client().secret_api().set("key", Bytes("x")));

  CHECK(value_of(site.admin().secret_api().list()).at(0).name == "shop~key");
}

TEST_CASE("a cluster with certificate files opts in one machine at a time", "[pki][nodes]") {
  Site site;
  const std::string certs = site.folder + "/pki";
  const CertificateAuthority authority(certs);
  value_of(authority.create());
  value_of(ensure_secrets_key(certs));
  const auto of_master =
      value_of(authority.issue({CertificateOwner::Kind::member, "1", {"127.0.0.1"}}));
  const auto of_agent =
      value_of(authority.issue({CertificateOwner::Kind::agent, "old", {"127.0.0.1"}}));
  Machine& master = site.prepare(IdentityKind::master);
  master.options.formation = Formation::single();
  master.options.secrets_key_file = secrets_key_in(of_master);
  master.start(Tls{certificate_files(certificates_in(of_master))});
  Machine& agent = site.prepare(IdentityKind::agent);
  agent.options.agent->masters = {master.options.listen};
  agent.start(Tls{certificate_files(certificates_in(of_agent))});
  const AgentId id = value_of(agent.node->wait_until_serving()).agent->id;
  const auto adopt = [](Machine& machine, const std::string& folder) {
    machine.stop();
    machine.options.enrollment.adopt = folder;
    machine.start();
  };
  CHECK(error_of(site.admin().authority_api().get()).code == Errc::not_found);

  const pki::Folder files(site.folder);
  CHECK(error_of(site.admin().authority_api().import_existing(*files.read("ca.pem"),
                                                              *files.read("agent-old/key.pem")))
            .code == Errc::invalid_argument);
  value_of(
      site.admin().authority_api().import_existing(*files.read("ca.pem"), *files.read("ca.key")));
  adopt(master, of_master);
  site.join(IdentityKind::agent);
  value_of(site.admin().authority_api().rotate());
  const std::vector unmanaged{"agent " + id.value() + " (its certificate is not managed)"};
  REQUIRE(becomes(
      [&] { return value_of(site.admin().authority_api().get()).waiting_for == unmanaged; }));
  adopt(agent, of_agent);

  CHECK(value_of(site.admin().authority_api().wait_until_rotated()).rotations == 1);
  CHECK(value_of(agent.node->wait_until_serving()).agent->id == id);
  CHECK(agent.certificate().names == std::vector<std::string>{"cluster:agent:old", "127.0.0.1"});
}

}  // namespace
}  // namespace cluster::test
