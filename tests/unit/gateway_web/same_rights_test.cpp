// Compares each request over HTTP with the same request over the native protocol, for people with
// few rights: both are refused, or neither is.
#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <map>
#include <set>

#include "cluster/gateway.hpp"
#include "node/gateway/gateway.hpp"
#include "tests/unit/node/guarded_master.hpp"
#include "tests/unit/operator/request_table.hpp"

namespace cluster::gateway {
namespace {

using operators::test::request_table;
using operators::test::TableRow;
using test::GuardedMaster;

struct WebRequest {
  std::string method = "GET";
  std::string path{};  // Below /cluster/v1/, unless it begins with a slash.
  std::string body{};
  std::string header{};  // A further line.
};

struct Answer {
  int status = 0;
  std::string body{};
  friend bool operator==(const Answer&, const Answer&) = default;
};

// The requests of the table that HTTP knows. The body of a job file names the row.
const std::map<std::string, WebRequest>& web_requests() {
  static const std::map<std::string, WebRequest> all = {
      {"access", {.path = "grants"}},
      {"check", {.path = "access?right=view"}},
      {"metrics", {.path = "metrics/history?names=x"}},
      {"agents", {.path = "agents"}},
      {"frameworks", {.path = "frameworks"}},
      {"tasks", {.path = "tasks"}},
      {"task", {.path = "tasks/f/t"}},
      {"jobs", {.path = "jobs"}},
      {"events", {.path = "events/history"}},
      {"diff", {.path = "services/web/diff"}},
      {"roles", {.path = "roles"}},
      {"reservations", {.path = "reservations"}},
      {"changes", {.path = "changes"}},
      {"audit", {.path = "audit"}},
      {"job", {.path = "jobs/back-1"}},
      {"own job", {.path = "jobs/front-1"}},
      {"submit", {"POST", "jobs", "submit"}},
      {"submit own", {"POST", "jobs", "submit own"}},
      {"submit as a user", {"POST", "jobs", "submit as a user"}},
      {"submit with a secret", {"POST", "jobs", "submit with a secret"}},
      {"stop", {"POST", "jobs/back-1/stop"}},
      {"stop own", {"POST", "jobs/front-1/stop"}},
      {"retry", {"POST", "jobs/back-1/retry"}},
      {"job network", {"POST", "jobs/back-1/network", R"({"segments": ["a"]})"}},
      {"retry own", {"POST", "jobs/front-1/retry", R"({"stage": "main"})"}},
      {"services", {.path = "services"}},
      {"instances", {.path = "services/none/instances"}},
      {"why", {.path = "why/none"}},
      {"plan", {"POST", "plan?drain=none"}},
      {"deploy", {"POST", "services", "deploy"}},
      {"deploy own", {"POST", "services", "deploy own"}},
      {"change service", {"POST", "services/none/restart"}},
      {"schedules", {.path = "schedules"}},
      {"change schedule", {"POST", "schedules/none/pause"}},
      {"change own schedule", {"POST", "schedules/front-none/pause"}},
      {"kill", {"POST", "tasks/f/t/kill"}},
      {"drain", {"POST", "agents/none/drain"}},
      {"weight", {"POST", "roles/web/weight", R"({"weight": 1})"}},
      {"quota", {"POST", "roles/web%2Ffront/quota", R"({"limit": "none"})"}},
      {"grant", {"POST", "grants", R"({"principal": "zoe", "rights": ["view"]})"}},
      {"remove grant", {"POST", "grants/nobody-has-this/remove"}},
      {"lapsed workloads", {.path = "lapsed-workloads"}},
      {"limits", {.path = "limits"}},
      {"shares", {"POST", "limits", R"({"shares": {"secrets": 5}})"}},
      {"teams", {.path = "teams"}},
      {"host privileges", {.path = "host-privileges"}},
      {"make token", {"POST", "tokens", R"({"principal": "zoe", "lifetime": "1h"})"}},
      {"make own token", {"POST", "tokens", R"({"principal": "web", "lifetime": "1h"})"}},
      {"make own token for ever",
       {"POST", "tokens", R"({"principal": "web", "lifetime": "10000h"})"}},
      {"make own token with a group",
       {"POST", "tokens", R"({"principal": "web", "groups": ["admins"], "lifetime": "1h"})"}},
      {"status", {.path = "masters"}},
      {"members", {.path = "members"}},
      {"secrets", {.path = "secrets"}},
      {"set secret", {"POST", "secrets/web%2Fkey", R"({"value": "eA=="})"}},
      {"set other secret", {"POST", "secrets/db%2Fkey", R"({"value": "eA=="})"}},
      {"remove secret", {"POST", "secrets/web%2Fkey/remove"}},
      {"remove framework", {"POST", "frameworks/none/remove"}},
      {"ask keys", {.path = "keys"}},
      {"watch keys", {.path = "key-changes?after=0"}},
      {"change members", {"POST", "members/change"}},
      {"add member", {"POST", "members"}},
      {"transfer", {"POST", "members/9/lead"}},
      {"projects", {.path = "projects"}},
      {"migrations", {.path = "migrations"}},
      {"export project", {.path = "projects/default/export"}},
      {"create project", {"POST", "projects", R"({"name": "shop", "role": "web"})"}},
      {"change the default project", {"POST", "projects/default"}},
      {"release project", {"POST", "projects/none/remove", R"({"volumes": true})"}},
      {"volume backups", {.path = "volume-backups"}},
      {"volume protection", {.path = "volume-protection"}},
      {"volume restores", {.path = "volume-restores"}},
      {"pools", {.path = "pools"}},
      {"pause pool", {"POST", "pools/none/pause"}},
      {"backup schedule", {.path = "backup-schedule"}},
      {"schedule backups", {"POST", "backup-schedule"}},
      {"disable api", {"POST", "apis/docker/disable"}},
      {"end backups", {"POST", "backup-schedule/remove"}},
      {"authority", {.path = "ca"}},
      {"rotate", {"POST", "ca/rotate"}},
      {"import a CA", {"POST", "ca/import"}},
      {"remove join token", {"POST", "join-tokens/none/remove"}},
      {"begin backup", {"POST", "backup"}},
      {"read snapshot", {"POST", "backup"}},
      {"read entries", {"POST", "backup"}},
      {"reserve", {"POST", "agents/none/reserve"}},
      {"reserve agents", {"POST", "reservations", R"({"role": "web", "count": 1})"}},
      {"upload", {"POST", "uploads?role=web&job=back-1", "x"}},
      {"upload own", {"POST", "uploads?job=front-1", "x"}},
      {"remove token", {"POST", "tokens/none/remove"}}};
  return all;
}

// Returns the job of the row that `text` names.
Result<wire::DeployRequest> read_row(std::string_view text) {
  for (const TableRow& row : request_table()) {
    if (row.name != text) continue;
    if (const auto* deploy = row.request.get_if<wire::DeployRequest>()) return *deploy;
    return wire::DeployRequest{.job = row.request.get<wire::SubmitJobRequest>().job};
  }
  return Error{Errc::invalid_argument, "there is no such row"};
}

Answer send(const Endpoint& to, const WebRequest& request, const std::string& token) {
  const int socket = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const timeval patience{.tv_sec = 60, .tv_usec = 0};
  ::setsockopt(socket, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(to.port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  REQUIRE(::connect(socket, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0);
  const char* root = request.path.starts_with('/') ? " " : " /cluster/v1/";
  std::string text = request.method + root + request.path +
                     " HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n"
                     "X-Cluster-Request: 1\r\nContent-Length: " +
                     std::to_string(request.body.size()) + "\r\n";
  // This account owns the master, so a request without a token poses as a proxy's.
  text += token.empty() ? "Forwarded: for=unknown\r\n" : "Authorization: Bearer " + token + "\r\n";
  text += request.header + "\r\n" + request.body;
  CHECK(::send(socket, text.data(), text.size(), MSG_NOSIGNAL) ==
        static_cast<ssize_t>(text.size()));
  std::string received;
  std::array<char, 4096> buffer{};
  for (ssize_t size = 0; (size = ::recv(socket, buffer.data(), buffer.size(), 0)) > 0;) {
    received.append(buffer.data(), static_cast<std::size_t>(size));
  }
  ::close(socket);
  const std::size_t head = received.find("\r\n\r\n");
  REQUIRE(received.starts_with("HTTP/1.1 "));
  REQUIRE(head != std::string::npos);
  return {.status = std::stoi(received.substr(9, 3)), .body = received.substr(head + 4)};
}

bool is_refusal(int status) { return status == 401 || status == 403; }

// A master with the grants of the table, and a token for each principal.
class ServedMaster {
 public:
  ServedMaster() {
    REQUIRE(master_.ask_when_able(
        "admin", wire::SetGrantRequest{{.principal = "admin", .rights = {"admin"}}}));
    for (const GrantRecord& grant : operators::test::table_grants()) {
      REQUIRE(master_.ask("admin", wire::SetGrantRequest{grant}));
    }
  }

  const std::string& token_of(const std::string& principal) {
    std::string& token = tokens_[principal];
    if (!token.empty() || principal == "nobody") return token;
    const auto made = master_.ask(
        "admin", wire::MakeTokenRequest{.principal = principal, .lifetime = std::chrono::hours(1)});
    REQUIRE(made);
    return token = made->get<wire::TokenAnswer>().token;
  }
  Answer over_http(const std::string& principal, const WebRequest& request) {
    return send(gateway_->endpoint(), request, token_of(principal));
  }
  bool refuses_natively(const std::string& principal, const wire::AdminBody& body) {
    const auto answer = master_.ask("nobody", body, token_of(principal));
    return !answer && answer.error().code == Errc::permission;
  }

 private:
  std::shared_ptr<Gateway> gateway_ =
      mesos_gateway({.listen = {"127.0.0.1", 0}, .read_job = read_row});
  GuardedMaster master_{gateway_};
  std::map<std::string, std::string> tokens_;
};

}  // namespace

TEST_CASE("HTTP refuses whatever the native protocol refuses, and nothing else",
          "[gateway][web][access]") {
  ServedMaster master;
  // No route makes exactly these requests, or only in a cluster that has a CA.
  std::set<std::string> others = {"reseal secret",
                                  "locate images",
                                  "hold image",
                                  "receipt",
                                  "note",
                                  "ACME secret",
                                  "record backup",
                                  "volume recovery",
                                  "recover volume",
                                  "plan volume recovery",
                                  "cancel volume restore",
                                  "remove lost agent",
                                  "remove recovery points",
                                  "node",
                                  "rerun",
                                  "rerun own",
                                  "rerun as a user",
                                  "rerun with a secret",
                                  "hold",
                                  "hold own",
                                  "download",  // Only a client that writes the files sends it.
                                  "download own",
                                  "job search",
                                  "task search",
                                  "task name",
                                  "summary",
                                  "abort",
                                  "job files",
                                  "remove team",  // Its route first looks the team up.
                                  "read input",
                                  "reseal the CA",
                                  "revoke",
                                  "token for agents",
                                  "token for masters",
                                  "token for a user",
                                  "read migrating secrets",
                                  "maintenance",  // Only Mesos' API makes it.
                                  "plan migration",
                                  "change migration"};
  for (const TableRow& row : request_table()) {
    CAPTURE(row.name);
    // tests/system/test_http_api.py checks what agents answer.
    if (row.request.visit([]<class Body>(const Body&) { return In<Body, wire::AgentRequests>; }))
      continue;
    const auto web = web_requests().find(row.name);
    if (web == web_requests().end()) {
      CHECK(others.erase(row.name) == 1);  // A new request needs a row, or a place in the list.
      continue;
    }
    for (const char* principal : {"nobody", "viewer", "web", "front"}) {
      CAPTURE(principal);
      const Answer answer = master.over_http(principal, web->second);
      CAPTURE(answer.status, answer.body);
      CHECK(is_refusal(answer.status) == master.refuses_natively(principal, row.request));
      // Checking a job file needs the same rights as using it.
      const bool takes_file = web->second.path == "jobs" || web->second.path == "services";
      if (!takes_file || web->second.method == "GET") continue;
      WebRequest check = web->second;
      check.path += "?check=1";
      CHECK(is_refusal(master.over_http(principal, check).status) == is_refusal(answer.status));
    }
  }
  CHECK(others.empty());
}

TEST_CASE("a compressed body is only read if its sender is admitted", "[gateway][web][access]") {
  ServedMaster master;
  const WebRequest damaged{"POST", "/api/v1", "{}", "Content-Encoding: gzip\r\n"};
  CHECK(master.over_http("nobody", damaged).status == 401);
  CHECK(master.over_http("stranger", damaged).status == 403);
  CHECK(master.over_http("viewer", damaged).status == 400);
}

TEST_CASE("a token cannot make another one for its holder, over HTTP neither",
          "[gateway][web][access]") {
  ServedMaster master;
  const Answer answer = master.over_http("web", {"POST", "tokens", R"({"lifetime": "700h"})"});
  CHECK(answer.status == 403);
  CHECK(answer.body.find(R"("right":"permissions")") != std::string::npos);
  CHECK(master.over_http("web", {.path = "tokens"}).body.find(R"("total":1,)") !=
        std::string::npos);
}

}  // namespace cluster::gateway
