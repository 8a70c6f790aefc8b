// Real copies on loopback that have one secret: they found a cluster, join it, and call each other.
#include <atomic>
#include <filesystem>
#include <future>
#include <list>
#include <set>
#include <thread>

#include "cluster/client.hpp"
#include "cluster/credentials.hpp"
#include "cluster/node.hpp"
#include "cluster/secret.hpp"
#include "tests/catch.hpp"
#include "tests/unit/client/results.hpp"
#include "tests/unit/sockets.hpp"

namespace cluster::test {
namespace {

using namespace std::chrono_literals;
using Catch::Contains;

bool comes_true(const std::function<bool()>& is_true) {
  const auto deadline = std::chrono::steady_clock::now() + 60s;
  while (!is_true()) {
    if (std::chrono::steady_clock::now() > deadline) return false;
    std::this_thread::sleep_for(20ms);  // It polls.
  }
  return true;
}

struct RealCopy {
  Result<void> start() {
    runtime.emplace(Runtime::threads());
    auto opened = Node::open_with(*runtime, options, {NodeFeature::ca()});
    if (!opened) return opened.error();
    node.emplace(*std::move(opened));
    node->on_failed([this](const Error& why) { failure = why.code; });
    auto joined = node->open_work({.member = name, .ttl = 20s});
    if (!joined) return joined.error();
    work.emplace(*std::move(joined));
    return work->serve("name", [own = name](IncomingCall) -> Op<Bytes> { co_return Bytes(own); });
  }
  void stop() {
    work.reset();
    node.reset();
    runtime.reset();
  }
  bool has_keys() const { return std::filesystem::exists(options.directory + "/pki/secrets.key"); }
  std::string ask(const RealCopy& other) const {
    return std::string(value_of(work->call(other.name, "name")).view());
  }

  std::string name;
  NodeOptions options;
  std::atomic<Errc> failure = Errc::ok;
  std::optional<Runtime> runtime;
  std::optional<Node> node;
  std::optional<Work> work;
};

struct Program {
  explicit Program(std::size_t listed = 3) {
    REQUIRE(::mkdtemp(folder.data()) != nullptr);
    std::set<std::uint16_t> free;
    while (free.size() < listed) free.insert(free_port());
    ports.assign_range(free);
    for (const std::uint16_t port : ports)
      peers += (peers.empty() ? "127.0.0.1:" : ",127.0.0.1:") + std::to_string(port);
  }
  ~Program() {
    while (!copies.empty()) copies.pop_back();  // The members come last.
    std::filesystem::remove_all(folder);
  }

  // The first copies get the listed ports, and later ones any.
  RealCopy& add() {
    const std::size_t index = copies.size();
    RealCopy& copy = copies.emplace_back();
    copy.name = "copy-" + std::to_string(index);
    copy.options = {
        .directory = folder + "/" + copy.name,
        .listen = {"127.0.0.1", index < ports.size() ? ports[index] : std::uint16_t{0}},
        .opens_socket = false,
        .enrollment = {.secret = secret, .peers = peers, .space = space, .timeout = 120s}};
    copy.options.log.election_timeout = election_timeout;
    return copy;
  }
  void start_together(std::size_t count) {
    std::vector<std::future<Result<void>>> starts;
    while (starts.size() < count)
      starts.push_back(std::async(std::launch::async, &RealCopy::start, &add()));
    for (auto& start : starts) value_of(start.get());
  }
  RealCopy& start_another() {
    start_together(1);
    return copies.back();
  }
  RealCopy& operator[](std::size_t index) {
    return *std::next(copies.begin(), static_cast<long>(index));
  }
  Client admin() { return copies.front().node->client().with({.timeout = 40s}); }

  std::string folder = std::filesystem::temp_directory_path() / "cluster-copies-XXXXXX";
  std::string secret = make_secret().value();
  std::string space;
  Duration election_timeout = NodeOptions().log.election_timeout;
  std::vector<std::uint16_t> ports;
  std::string peers;
  std::list<RealCopy> copies;
};

Error refusal_of(RealCopy& copy) {
  const auto started = copy.start();
  REQUIRE_FALSE(started);
  return started.error();
}

TEST_CASE("of fifty copies three vote, and a wrong secret and a revoked copy are refused",
          "[copies]") {
  Program program;
  program.start_together(50);

  CHECK(program[0].node->status().voters == 3);
  CHECK(program[0].node->status().others.size() == 2);
  for (std::size_t i = 0; i < 50; ++i) {
    INFO(i);
    CHECK(program[i].has_keys() == (i < 3));
    CHECK(program[i].node->registry().is_member() == (i < 3));
    CHECK(program[i].ask(program[(i + 1) % 50]) == program[(i + 1) % 50].name);
    value_of(program[i].node->registry().put("seen/" + program[i].name, Bytes("yes")));
  }
  CHECK(value_of(program[49].node->registry().range(KeyRange::prefix("seen/"))).keys.size() == 50);

  RealCopy& stranger = program.add();
  stranger.options.enrollment.secret = make_secret().value();
  const Error refused = refusal_of(stranger);
  CHECK(refused.code == Errc::permission);
  CHECK_THAT(refused.context, Contains("another secret"));

  RealCopy& thief = program[10];
  const std::string id = value_of(Credentials::open(thief.options.directory)).identity().id;
  value_of(program.admin().authority_api().revoke_identity(id));
  CHECK(comes_true([&] { return thief.failure == Errc::permission; }));
  CHECK(thief.node->status().state == NodeState::failed);
  CHECK_FALSE(thief.node->registry().put("stolen", Bytes("yes")).get());
  CHECK_FALSE(thief.work->call(program[11].name, "name").get());
  thief.stop();
  CHECK(refusal_of(thief).code == Errc::permission);
}

TEST_CASE("a revoked copy that ignores its revocation is locked out", "[copies]") {
  Program program(1);
  program.add().options.members.voters = 1;
  value_of(program[0].start());
  RealCopy& worker = program.start_another();
  worker.stop();
  const std::string files = program.folder + "/stolen";
  std::filesystem::copy(worker.options.directory + "/pki", files);
  auto runtime = Runtime::threads(
      {.security =
           Tls{certificate_files({files + "/cert.pem", files + "/key.pem", files + "/ca.pem"})}});
  Registry keys = value_of(
      Registry::connect(runtime, {.members = {program[0].options.listen}, .request_timeout = 2s}));
  value_of(keys.put("key", Bytes("before"), {.call = {.timeout = 40s}}));

  const std::string id = value_of(Credentials::open(worker.options.directory)).identity().id;
  value_of(program.admin().authority_api().revoke_identity(id));

  CHECK(comes_true([&] { return !keys.get("key").get(); }));
}

TEST_CASE("unlisted copies get no majority, so a wiped list leaves no second cluster running",
          "[copies]") {
  const auto [listed, voters] = GENERATE(std::pair(1U, 1U), std::pair(2U, 3U));
  Program program(listed);
  program.start_together(listed);
  value_of(program[0].node->registry().put("key", Bytes("first")));

  program.start_together(5 - listed);

  CHECK(comes_true([&] { return program[0].node->status().voters == voters; }));
  CHECK(std::ranges::count_if(program.copies, &RealCopy::has_keys) == voters);
  for (RealCopy& copy : program.copies) {
    copy.stop();
    value_of(copy.start());
    CHECK(value_of(copy.node->registry().get("key", {.call = {.timeout = 40s}}))->value.view() ==
          "first");
  }
  for (std::size_t i = 0; i < listed; ++i) {
    program[i].stop();
    std::filesystem::remove_all(program[i].options.directory);
  }
  for (std::size_t i = listed; i < 5; ++i)
    CHECK_FALSE(program[i].node->registry().put("key", {}, {.call = {.timeout = 1s}}).get());
}

TEST_CASE("a founder with a new disk replaces its member, and founds no second cluster",
          "[copies]") {
  Program program;
  program.start_together(3);
  value_of(program[0].node->registry().put("key", Bytes("kept")));
  for (RealCopy& copy : program.copies) copy.stop();
  std::filesystem::remove_all(program[0].options.directory);

  program[0].options.enrollment.timeout = 1s;
  const Error alone = refusal_of(program[0]);
  CHECK(alone.code == Errc::timed_out);
  CHECK_THAT(alone.context, Contains(to_string(program[2].options.listen)));

  value_of(program[1].start());
  value_of(program[2].start());
  program[0].options.enrollment.timeout = 120s;
  value_of(program[0].start());
  CHECK(value_of(program[0].node->registry().get("key"))->value.view() == "kept");
  CHECK(comes_true([&] { return program[0].node->status().voters == 3; }));
}

TEST_CASE("a copy that waits at a lost member's address locks nobody out", "[copies]") {
  Program program;
  program.start_together(4);
  Registry& keys = program[3].node->registry();
  value_of(keys.put("key", Bytes("kept")));
  for (std::size_t i = 0; i < 3; ++i) program[i].stop();
  std::stop_source stop;
  std::vector<std::future<Result<void>>> waiting;
  for (std::size_t i = 1; i < 3; ++i) {
    program[i].options.directory += "-new";
    program[i].options.enrollment.cancel = stop.get_token();
    waiting.push_back(std::async(std::launch::async, &RealCopy::start, &program[i]));
  }

  Error last;
  CHECK(comes_true([&] {
    last = keys.get("key", {.call = {.timeout = 300ms}}).get().error();
    return last.context.contains("has not joined a cluster");
  }));

  CHECK(last.code == Errc::no_leader);
  stop.request_stop();
}

TEST_CASE("a copy that was away finds members that have all been replaced", "[copies]") {
  Program program(1);
  program.start_together(1);
  RealCopy& away = program.start_another();
  away.stop();
  program[0].stop();
  program.ports = {program.ports[0], 0, free_port()};
  program.peers += ",127.0.0.1:" + std::to_string(program.ports[2]);
  program[0].options.enrollment.peers = program.peers;
  program[0].options.members.voters = 2;
  value_of(program[0].start());
  RealCopy& successor = program.start_another();
  REQUIRE(comes_true([&] { return successor.node->status().voters == 2; }));
  program[0].work.reset();
  value_of(program[0].node->leave());
  program[0].stop();

  away.options.enrollment.peers = to_string(successor.node->status().endpoint);
  value_of(away.start());

  CHECK(away.ask(successor) == successor.name);
}

TEST_CASE("calls reach a member that listens at another host", "[copies]") {
  Program program;
  program.start_together(3);
  program[2].stop();
  program[2].options.listen.host = "127.0.0.2";

  value_of(program[2].start());

  CHECK(program[0].ask(program[2]) == program[2].name);
}

TEST_CASE("a member refuses to listen where the others do not look for it", "[copies]") {
  Program program(1);
  program.start_together(1);
  program[0].stop();
  const std::string recorded = to_string(program[0].options.listen);
  program[0].options.listen.port += 1;

  CHECK_THAT(refusal_of(program[0]).context, Contains(recorded));
}

TEST_CASE("copies that disagree on the founders found nothing, and say why", "[copies]") {
  Program program(4);
  for (int i = 0; i < 3; ++i) program.add().options.enrollment.timeout = 3s;
  std::string expected;
  SECTION("another list") {
    program[2].options.enrollment.peers = program.peers.substr(program.peers.find(',') + 1);
    expected = "has other peers";
  }
  SECTION("a listed copy is down") { expected = std::to_string(program.ports[3]); }
  SECTION("another secret") {
    program[2].options.enrollment.secret = make_secret().value();
    expected = "has another secret";
  }
  std::stop_source stop;
  std::vector<std::future<Result<void>>> others;
  for (std::size_t i = 1; i < 3; ++i) {
    program[i].options.enrollment.timeout = 120s;
    program[i].options.enrollment.cancel = stop.get_token();
    others.push_back(std::async(std::launch::async, &RealCopy::start, &program[i]));
  }

  CHECK(comes_true([&] {
    const auto started = program[0].start();
    return !started && started.error().context.contains(expected);
  }));

  stop.request_stop();
  for (auto& other : others) CHECK(other.get().error().code == Errc::cancelled);
}

TEST_CASE("a copy that only works is confined to its space", "[copies]") {
  Program program(1);
  program.space = "shop";
  program.add().options.members.voters = 1;
  value_of(program[0].start());
  Registry& all = program[0].node->registry();
  RealCopy& worker = program.start_another();
  CHECK(comes_true([&] {
    const auto early = worker.work->call(program[0].name, "name", {}, {.timeout = 100ms}).get();
    return !early && early.error().context.contains("no namespace");
  }));
  for (const char* space : {"shop", "other"}) value_of(all.set_namespace(space, {}));
  Registry& own = worker.node->registry();

  CHECK(worker.ask(program[0]) == program[0].name);
  value_of(own.put("key", Bytes("mine"), {.space = "shop"}));
  for (const char* space : {"", "other"}) {
    CHECK(own.get("key", {.space = space}).get().error().code == Errc::permission);
    CHECK(own.put("key", {}, {.space = space}).get().error().code == Errc::permission);
  }
  CHECK(own.set_namespace("shop", {}).get().error().code == Errc::permission);
  CHECK(own.list_leases().get().error().code == Errc::permission);
  CHECK(worker.node->client().job_api().list().get().error().code == Errc::permission);
  CHECK(worker.node->client().authority_api().list_identities().get().error().code ==
        Errc::permission);
  CHECK(worker.node->open_work({.space = "other"}).error().code == Errc::permission);

  RealCopy& invited = program.add();
  invited.options.enrollment = {.token = value_of(program.admin().authority_api().create_join_token(
                                                      {.rights = {"work:other"}}))
                                             .token};
  value_of(invited.start());
  CHECK_FALSE(invited.node->status().agent);
  CHECK(invited.ask(invited) == invited.name);
  value_of(invited.node->registry().put("key", {}, {.space = "other"}));
  CHECK(invited.node->registry().get("key", {.space = "shop"}).get().error().code ==
        Errc::permission);
}

TEST_CASE("copies that leave are told so", "[copies]") {
  Program program;
  program.start_together(4);

  std::atomic<int> stops = 0;
  for (const std::size_t index : {3U, 2U}) {
    const auto stop = [&stops](const Piece& piece, StopReason why) {
      stops += why == StopReason::lost ? 100 : 1;
      piece.stopped();
    };
    const WorkKind shards = value_of(program[index].work->provide(
        "shard", {.count = 1}, {.start = [](const Piece& piece) { piece.ready(); }, .stop = stop}));
    REQUIRE(comes_true([&] { return shards.status().ready == 1 && shards.owner_of(0).is_self; }));
    value_of(program[index].node->leave());
    CHECK(stops.exchange(0) == 1);
    CHECK(program[index].node->status().state == NodeState::closed);
    CHECK(program[index].failure == Errc::ok);
  }

  CHECK(program[0].node->status().voters == 2);
  CHECK(program.start_another().has_keys());
}

TEST_CASE("a cluster that has shrunk to one voter restarts, and gives votes to any new copies",
          "[copies]") {
  Program program;
  program.start_together(3);
  for (const std::size_t index : {2U, 1U}) {
    program[index].work.reset();
    value_of(program[index].node->leave());
    program[index].stop();
  }

  program[0].stop();
  value_of(program[0].start());
  program.start_together(2);

  CHECK(comes_true([&] { return program[0].node->status().voters == 3; }));
}

TEST_CASE("a member that is revoked before it hears of its removal has left", "[copies]") {
  Program program(2);
  program.election_timeout = 3s;
  program.start_together(2);
  for (RealCopy& copy : program.copies) value_of(copy.node->wait_until_serving());

  value_of(program[1].node->leave({.timeout = 20s}));

  CHECK(program[0].node->status().others.empty());
}

TEST_CASE("a secret that could be guessed is refused, and not quoted", "[copies]") {
  const std::string weak =
      GENERATE("", "hunter2", "a secret of your own, which is long enough",
               "0123456789abcdef0123456789abcdef", "passwordpasswordpasswordpassword1",
               "correct-horse-battery-staple-cluster", "MySuperSecretClusterPassword2024!",
               "/run/secrets/kubernetes.io/cluster/CLUSTER_SECRET",
               "CHANGE_ME_TO_A_LONG_RANDOM_SECRET_VALUE", "qwertyuiopasdfghjklzxcvbnm1234567890",
               "00000000000000000000000000000000000000000000");
  Program program(1);
  program.add().options.enrollment.secret = weak;

  const Error refused = refusal_of(program[0]);

  CHECK(refused.code == Errc::invalid_argument);
  CHECK_THAT(refused.context, Contains("openssl rand"));
  CHECK((weak.empty() || !refused.context.contains(weak)));
  CHECK(tls_from_secret(weak).error().context == refused.context);
  CHECK_FALSE(std::filesystem::exists(program[0].options.directory));
}

TEST_CASE("a registry with the TLS of a secret admits only its holders", "[copies]") {
  Program program(1);
  const std::string secret = "4q0mXh1nJb8yVw2uK7sZcR5tLp9eGd3fAo6iUxNjTkE=";
  const auto runtime_with = [](const std::string& text) {
    return Runtime::threads({.security = value_of(tls_from_secret(text))});
  };
  const Endpoint address{"127.0.0.1", program.ports[0]};
  Runtime own = runtime_with(secret);
  const Registry member =
      value_of(Registry::open(own, {.log = {.directory = program.folder + "/log",
                                            .cluster = ClusterUid(1),
                                            .self = NodeId(1),
                                            .members = {{NodeId(1), address}}},
                                    .serve_clients = true}));
  const auto read_with = [&](Runtime runtime, Duration timeout) {
    return value_of(Registry::connect(runtime, {.members = {address}, .request_timeout = timeout}))
        .get("key")
        .get();
  };

  CHECK(read_with(
      runtime_with("\xef\xbb\xbf " + secret.substr(0, 20) + "\r\n" + secret.substr(20) + "\r\n"),
      40s));
  const auto refused = read_with(runtime_with(program.secret), 2s);
  REQUIRE_FALSE(refused);
  CHECK_THAT(refused.error().context, Contains("another secret"));
  CHECK_FALSE(read_with(Runtime::threads({.security = Insecure{}}), 1s));
  CHECK_THAT(Node::open_with(own, {.directory = program.folder + "/node"}, {}).error().context,
             Contains("enrollment"));
}

TEST_CASE("a node's agent finds the supervisor of its build tree", "[copies]") {
  Program program(1);
  RealCopy& copy = program.add();
  copy.options.agent = AgentOptions{.cgroups = false};
  value_of(copy.start());

  CHECK(value_of(copy.node->wait_until_serving()).agent->is_registered);
}

}  // namespace
}  // namespace cluster::test
