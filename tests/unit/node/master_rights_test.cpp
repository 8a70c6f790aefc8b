// Tests masters that may have missed a change of the permissions.
#include "api/model/format.hpp"
#include "master/state/command_codec.hpp"
#include "tests/unit/node/three_masters.hpp"

using namespace cluster;
using test::key_patience;
using test::ThreeMasters;

namespace {

// Every master answers these itself. They read or change what not everybody may.
std::vector<wire::AdminBody> guarded_requests() {
  const registry::KeyCommand write{.body = PutKey{.key = "a", .value = Bytes(std::string("x"))}};
  const registry::KeyCommand read{.body = Transaction{.then = {ReadKeys{KeyRange::key("a"), {}}}}};
  return {wire::AskKeys{registry::encode(write)},
          wire::AskKeys{registry::encode(read)},
          wire::WatchKeys{.what = registry::encode(registry::KeyWatchRequest{})},
          wire::AddMemberRequest{{.endpoint = {"127.0.0.1", test::free_port()}}},
          wire::TransferLeadershipRequest{NodeId(1)},
          wire::BeginBackup{},
          wire::ReadEntries{.from = Position(1), .to = Position(2)}};
}

Op<wire::AdminBody> send_to(ThreeMasters& cluster, std::size_t i, wire::AdminBody request) {
  return cluster.client().ask_at(cluster.endpoint(i), std::move(request), key_patience);
}

// Returns nothing if the request was served.
std::optional<Errc> refusal_in(const Result<wire::AdminBody>& answer) {
  if (!answer) return answer.error().code;
  const auto* failure = answer->get_if<wire::Failure>();
  return failure != nullptr ? std::optional(failure->error.code) : std::nullopt;
}

// Repeats the request until the last master's answer is the wanted one.
template <class F>
std::optional<Errc> ask_until(ThreeMasters& cluster, const wire::AdminBody& request, F is_wanted) {
  const auto until = std::chrono::steady_clock::now() + key_patience;
  std::optional<Errc> refusal;
  do {
    refusal = refusal_in(send_to(cluster, 2, request).get());
  } while (!is_wanted(refusal) && std::chrono::steady_clock::now() < until);
  return refusal;
}

bool is_to_be_repeated(std::optional<Errc> refusal) {
  return refusal == Errc::no_leader || refusal == Errc::unreachable;
}

void make_first_grant(Log& log) {
  REQUIRE(log.read_barrier({.timeout = key_patience}).get());
  const std::vector<ClusterCommand> commands = {
      RaiseFormat{registry::format_newest()},
      SetGrant{{.principal = "alice", .rights = {"admin"}}}};
  for (const ClusterCommand& command : commands) {
    REQUIRE(log.append(encode(command), {.timeout = key_patience}).get());
  }
}

}  // namespace

TEST_CASE("a master that missed the first grant admits nobody while it catches up",
          "[node][rights]") {
  ThreeMasters cluster;
  REQUIRE(cluster.keys().put("a", Bytes(std::string("secret"))).get());
  cluster.stop(2);
  make_first_grant(cluster.node(0).log());
  cluster.stop(0);
  cluster.stop(1);

  cluster.start(2);
  std::vector<Op<wire::AdminBody>> answers;
  for (const auto& request : guarded_requests()) answers.push_back(send_to(cluster, 2, request));
  // The requests have arrived when a later one is answered.
  REQUIRE_FALSE(refusal_in(send_to(cluster, 2, wire::GetStatus{}).get()));
  cluster.start(0);
  cluster.start(1);

  const std::vector<wire::AdminBody> requests = guarded_requests();
  for (std::size_t i = 0; i < requests.size(); ++i) {
    CAPTURE(i);
    std::optional<Errc> refusal = refusal_in(answers[i].get());
    if (is_to_be_repeated(refusal)) {
      refusal = ask_until(cluster, requests[i], std::not_fn(is_to_be_repeated));
    }
    CHECK(refusal == Errc::permission);
  }
}

TEST_CASE("a master without a leader shows only its metrics and the members", "[node][rights]") {
  ThreeMasters cluster;
  REQUIRE(cluster.keys().put("a", Bytes(std::string("secret"))).get());
  const wire::ReadEntries entries{.from = Position(1), .to = Position(2)};
  REQUIRE_FALSE(ask_until(cluster, entries, std::not_fn(is_to_be_repeated)));
  cluster.stop(0);
  cluster.stop(1);
  if (GENERATE(false, true)) {
    cluster.stop(2);
    cluster.start(2);
  }
  // The others might be changing the permissions.
  CHECK(is_to_be_repeated(ask_until(cluster, entries, is_to_be_repeated)));
  CHECK_FALSE(refusal_in(send_to(cluster, 2, wire::GetMembers{}).get()));
  CHECK_FALSE(refusal_in(send_to(cluster, 2, wire::GetMetrics{}).get()));
}
