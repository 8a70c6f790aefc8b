// Tests permissions with a real master, TLS and certificates: every request of operators' tools, by
// every kind of principal.
#include <future>
#include <map>

#include "api/admin/relay/messages.hpp"
#include "tests/unit/node/guarded_master.hpp"
#include "tests/unit/operator/request_table.hpp"

using namespace cluster;
using Catch::Contains;
using operators::test::request_table;
using operators::test::table_grants;
using operators::test::table_principals;
using operators::test::TableRow;
using test::GuardedMaster;

namespace {

bool is_refused(const Result<wire::AdminBody>& answer) {
  return !answer && answer.error().code == Errc::permission;
}

// A session on the relay lane of the master, with the certificate of a principal.
class RelaySession final : private runtime::SessionHandler {
 public:
  RelaySession(GuardedMaster& master, const std::string& principal)
      : host_(master.host_of(principal)) {
    auto opened = next_.get_future();
    runtime::run_on_node(host_, [&] {
      id_ = host_.transport().dial(master.endpoint(), runtime::Lane::relay, *this);
    });
    opened.wait();
  }
  ~RelaySession() override {
    runtime::run_on_node(host_, [this] { host_.transport().close(id_); });
  }

  // Returns the response, which is empty if the session ends without one.
  Bytes ask(const Bytes& message) {
    std::future<Bytes> response;
    runtime::run_on_node(host_, [&] {
      next_ = {};
      response = next_.get_future();
      is_awaited_ = true;
      if (!host_.transport().send(id_, message)) give({});
    });
    return response.get();
  }
  relay::Message introduce(const relay::Forwarded& client) {
    return relay::decode(ask(relay::encode(client))).value();
  }

 private:
  void on_open(runtime::SessionId, const Endpoint&) override { give({}); }
  void on_message(runtime::SessionId, Bytes message) override { give(std::move(message)); }
  void on_close(runtime::SessionId, const Error&) override { give({}); }
  void give(Bytes bytes) {
    if (std::exchange(is_awaited_, false)) next_.set_value(std::move(bytes));
  }

  runtime::Host& host_;
  runtime::SessionId id_;
  std::promise<Bytes> next_;
  bool is_awaited_ = true;
};

relay::Forwarded forwarded_user(const std::string& name, bool is_admin) {
  return {.client = {.names = {"cluster:client:" + name}, .members = {}},
          .from = {"192.0.2.7", 4000},
          .is_admin = is_admin};
}

}  // namespace

TEST_CASE("only a master can forward a client", "[node][access]") {
  GuardedMaster master;
  RelaySession session(master, GENERATE(as<std::string>{}, "admin", "agent", "nobody"));

  const relay::Message verdict = session.introduce(forwarded_user("admin", true));

  CHECK(std::get<relay::Closed>(verdict).why.code == Errc::permission);
}

TEST_CASE("a forwarded client cannot introduce itself as another one", "[node][access]") {
  GuardedMaster master;
  RelaySession session(master, "master");
  REQUIRE(std::holds_alternative<relay::Ping>(session.introduce(forwarded_user("eve", false))));

  const relay::Message verdict = session.introduce(forwarded_user("admin", true));

  CHECK(std::get<relay::Closed>(verdict).why.code == Errc::protocol);
}

TEST_CASE("a forwarded client has its own permissions, name and address", "[node][access]") {
  GuardedMaster master;
  const wire::SetGrantRequest change{table_grants().back()};
  REQUIRE(master.ask_when_able("admin", change));
  const auto ask_as = [&](const std::string& user) {
    RelaySession session(master, "master");
    REQUIRE(std::holds_alternative<relay::Ping>(session.introduce(forwarded_user(user, true))));
    const Bytes response = session.ask(wire::encode(wire::AdminMessage{1, change}));
    return wire::decode_admin_message(response.view()).value().body;
  };

  const wire::AdminBody accepted = ask_as("admin");
  const auto audit =
      admin::expect<wire::AuditRows>(master.ask("admin", wire::GetAudit{100})).value();
  const wire::AdminBody refused = ask_as("eve");

  CHECK_FALSE(accepted.is<wire::Failure>());
  const auto row = std::ranges::find(audit.rows, "192.0.2.7", &AuditRecord::from);
  REQUIRE(row != audit.rows.end());
  CHECK(row->who == "cluster:client:admin");
  REQUIRE(refused.is<wire::Failure>());
  CHECK(refused.get_if<wire::Failure>()->error.code == Errc::permission);
}

TEST_CASE("a master admits each request over the network only from those who may send it",
          "[node][access]") {
  GuardedMaster master;
  // Only the owner has rights at first.
  CHECK(is_refused(master.ask("agent", wire::BeginBackup{})));
  CHECK(is_refused(master.ask("nobody", wire::GetJobs{})));
  REQUIRE(master.ask_when_able("admin", wire::SetGrantRequest{table_grants().back()}));
  for (const GrantRecord& grant : table_grants()) {
    CAPTURE(grant.principal);
    REQUIRE(master.ask("admin", wire::SetGrantRequest{grant}));
  }

  for (const std::string& principal : table_principals()) {
    for (const TableRow& row : request_table()) {
      CAPTURE(principal, row.name);
      const bool is_allowed = (" " + row.allowed).find(" " + principal + " ") != std::string::npos;
      CHECK(is_refused(master.ask(principal, row.request)) == !is_allowed);
    }
  }

  // A token decides who somebody is, whatever the certificate says.
  const auto made = master.ask(
      "admin", wire::MakeTokenRequest{.principal = "viewer", .lifetime = std::chrono::hours(1)});
  REQUIRE(made);
  const std::string token = made->get<wire::TokenAnswer>().token;
  CHECK(master.ask("nobody", wire::GetJobs{}, token));
  CHECK(is_refused(master.ask("admin", wire::GetMembers{}, "cluster_wrong_token")));
  CHECK(is_refused(master.ask("master", wire::BeginBackup{}, token)));

  // Refusals are recorded, though not all of them.
  const auto audit = master.ask("admin", wire::GetAudit{});
  REQUIRE(audit);
  std::map<std::string, int> refusals;
  for (const AuditRecord& row : audit->get<wire::AuditRows>().rows) {
    if (row.refused.find("the right \"") != std::string::npos && row.from == "127.0.0.1")
      ++refusals[row.who];
  }
  CHECK(refusals.size() > 3);  // No user uses up the share of the others.
  for (const auto& [who, count] : refusals) {
    CAPTURE(who);
    CHECK(count < 30);
  }
}
