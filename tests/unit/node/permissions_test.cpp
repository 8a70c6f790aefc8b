// Tests permissions with a real master, TLS and certificates: every request of operators' tools, by
// every kind of principal.
#include <map>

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

}  // namespace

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
