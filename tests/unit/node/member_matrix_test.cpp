// Sends every request to a real master and agent as a developer of the project shop: about its own
// objects, and about those of the project blog, before and after that exists.
#include <fstream>
#include <set>
#include <thread>

#include "tests/unit/node/guarded_master.hpp"
#include "tests/unit/node/member_requests.hpp"

namespace cluster::test {
namespace {

const MatrixTeam matrix_shop{"shop", "team-a", 100};
const MatrixTeam matrix_blog{"blog", "team-b", 200};

std::string failure_text(const wire::AdminBody& response) {
  const auto* failure = response.get_if<wire::Failure>();
  return failure == nullptr ? "" : failure->error.message();
}

std::optional<Errc> failure_code(const wire::AdminBody& response) {
  const auto* failure = response.get_if<wire::Failure>();
  return failure == nullptr ? std::nullopt : std::optional(failure->error.code);
}

std::string request_name(const wire::AdminBody& request) {
  return std::string(wire::AdminBodies::names[request.index()]);
}

bool names_team(const wire::AdminBody& response, const MatrixTeam& team) {
  const Bytes bytes = wire::encode(wire::AdminMessage{.body = response});
  return bytes.view().find(team.project) != ByteView::npos ||
         bytes.view().find(team.role) != ByteView::npos;
}

class TwoTeams {
 public:
  // The pattern limits the grant of alice to jobs of the role team-a. The services have the
  // machine's network.
  explicit TwoTeams(const std::string& pattern) {
    REQUIRE(node_.ask_when_able(
        "admin", wire::SetGrantRequest{{.principal = "admin", .rights = {"admin"}}}));
    must(wire::SetGrantRequest{
        {.principal = "alice", .role = "team-a", .job = pattern, .rights = {"developer", "host"}}});
  }

  wire::AdminBody send(const std::string& user, const wire::AdminBody& request,
                       const std::string& token = {}) {
    const bool is_for_agent =
        request.visit([]<class Body>(const Body&) { return In<Body, wire::AgentRequests>; });
    auto response =
        is_for_agent ? node_.ask_agent(user, request, token) : node_.ask(user, request, token);
    return response ? *std::move(response) : wire::Failure{response.error()};
  }

  void create(const MatrixTeam& team) {
    must(wire::ChangeProjectRequest{.name = team.project, .role = team.role});
    must(wire::SetGrantRequest{{.principal = "lead", .role = team.role, .rights = {"developer"}}});
    must(wire::SetSecretRequest{team("key"), Bytes("value")});
    must(team.service());
    must(team.schedule());
    must(team.backup());
    must(wire::SubmitJobRequest{team.batch("batch")});
    must(wire::HoldImage{.project = team.project, .image = team.image(), .is_held = true});
    const auto deadline = std::chrono::steady_clock::now() + permissions_patience;
    while (!is_deployed(team)) {
      REQUIRE(std::chrono::steady_clock::now() < deadline);
      std::this_thread::sleep_for(std::chrono::milliseconds(20));  // poll
    }
    REQUIRE(std::filesystem::create_directory(node_.folder() + "/agent/volumes/" + team("spare")));
  }

  // Each call has a new token, because the agent caches its verdicts for a token.
  std::vector<wire::AdminBody> send_about_blog(const MemberRows& rows) {
    const std::string token =
        must(wire::MakeTokenRequest{.principal = "alice", .lifetime = std::chrono::hours(1)})
            .get<wire::TokenAnswer>()
            .token;
    std::vector<wire::AdminBody> responses;
    for (const MemberRow& row : rows) responses.push_back(send("alice", row.request, token));
    return responses;
  }

  // Returns what the admin sees of the objects of both teams.
  std::vector<wire::AdminBody> observe() {
    std::vector<wire::AdminBody> all{wire::GetJobs{},
                                     wire::GetServices{},
                                     wire::GetSchedules{},
                                     wire::GetSecrets{},
                                     wire::GetProjects{},
                                     wire::GetRoles{},
                                     wire::GetVolumeBackups{},
                                     wire::GetVolumes{},
                                     wire::LocateImages{{matrix_blog.image()}},
                                     wire::ReadExec{.session = matrix_blog.session}};
    for (wire::AdminBody& one : all) one = must(one);
    return all;
  }

  wire::AdminBody must(const wire::AdminBody& request) {
    CAPTURE(request_name(request));
    wire::AdminBody response = send("admin", request);
    REQUIRE(failure_text(response) == "");
    return response;
  }

 private:
  bool is_deployed(const MatrixTeam& team) {
    const auto log =
        send("admin", wire::ReadTaskLog{.framework = jobs_framework(), .task = team.task()});
    const auto services = must(wire::GetServices{.name = team("web")});
    return log.is<wire::LogChunk>() && !log.get<wire::LogChunk>().data.empty() &&
           !is_deploying(services.get<wire::ServiceRows>().rows.at(0).record);
  }

  static void add_agent(NodeOptions& options) {
    options.secrets_key_file = options.directory + "/key";
    std::ofstream(options.secrets_key_file) << std::string(64, 'a') << '\n';
    std::filesystem::permissions(options.secrets_key_file, std::filesystem::perms::owner_read);
    options.service_addresses = "none";
    AgentOptions& agent = options.agent.emplace();
    agent.hostname = "host";
    agent.resources = *Resources::parse("cpus:8;mem:4096;disk:4096");
    agent.supervisor = CLUSTER_TEST_SUPERVISOR;
  }

  GuardedMaster node_{nullptr, add_agent};
};

}  // namespace

TEST_CASE("the matrix of a project's member has every request", "[node][access][member]") {
  std::set<std::size_t> kinds;
  for (const MemberRow& row : member_requests(matrix_shop)) kinds.insert(row.request.index());
  for (const operators::test::TableRow& row : operators::test::request_table()) {
    CAPTURE(row.name);
    CHECK(kinds.contains(row.request.index()));
  }
  CHECK(kinds.size() + wire::AdminAnswers::names.size() == wire::AdminBodies::size);
}

TEST_CASE("a member works in the own project, and neither sees nor changes another",
          "[node][access][member]") {
  if (::geteuid() != 0) {
    MARK_SKIPPED("it needs root to mount volumes");
    return;
  }
  const std::string pattern = GENERATE("shop~*", "");
  CAPTURE(pattern);
  TwoTeams teams(pattern);
  teams.create(matrix_shop);
  MemberRows foreign = member_requests(matrix_blog);
  std::erase_if(foreign, [](const MemberRow& row) {
    return row.rule == MemberRule::listed || row.rule == MemberRule::common;
  });
  const auto if_missing = teams.send_about_blog(foreign);
  teams.create(matrix_blog);
  teams.must(matrix_blog.command());

  const auto before = teams.observe();
  const auto if_hidden = teams.send_about_blog(foreign);
  const auto after = teams.observe();

  for (std::size_t i = 0; i < foreign.size(); ++i) {
    CAPTURE(i, request_name(foreign[i].request), failure_text(if_hidden[i]),
            failure_text(if_missing[i]));
    CHECK((if_hidden[i] == if_missing[i]));
    const bool is_change =
        !wire::is_read_only(foreign[i].request) && !foreign[i].request.is<wire::PutImageBlob>();
    if (is_change) CHECK(if_hidden[i].is<wire::Failure>());
  }
  for (std::size_t i = 0; i < before.size(); ++i) {
    CAPTURE(request_name(before[i]));
    CHECK((after[i] == before[i]));
  }
  for (const MemberRow& row : member_requests(matrix_shop)) {
    const wire::AdminBody response = teams.send("alice", row.request);
    CAPTURE(request_name(row.request), failure_text(response));
    CHECK((failure_code(response) ==
           (row.rule == MemberRule::denied ? Errc::permission : row.error)));
    CHECK_FALSE(names_team(response, matrix_blog));
    if (row.rule != MemberRule::listed) continue;
    CHECK(names_team(response, matrix_shop));
    CHECK(names_team(teams.must(row.request), matrix_blog));
  }
}

TEST_CASE("a team's backup records do not displace those of another", "[node][access][member]") {
  GuardedMaster node;
  REQUIRE(node.ask_when_able("admin",
                             wire::SetGrantRequest{{.principal = "admin", .rights = {"admin"}}}));
  for (const char* team : {"a", "b"}) {
    REQUIRE(node.ask("admin", wire::SetGrantRequest{
                                  {.principal = team, .role = team, .rights = {"developer"}}}));
  }
  const VolumeBackupInfo kept{.name = "data", .place = "/kept", .role = "b"};
  REQUIRE(node.ask_when_able("b", wire::RecordVolumeBackupsRequest{.added = {kept}}));
  const bool has_same_name = GENERATE(false, true);
  wire::RecordVolumeBackupsRequest many;
  for (int i = 0; i < 300; ++i) {
    const std::string number = std::to_string(i);
    many.added.push_back({.name = has_same_name ? "data" : "data" + number,
                          .place = std::string(1000, '/') + number,
                          .role = "a/sub" + number});
  }

  REQUIRE(node.ask("a", many));

  const auto count = [&](const char* team) {
    return node.ask(team, wire::GetVolumeBackups{})
        .value()
        .get<wire::VolumeBackupRows>()
        .rows.size();
  };
  CHECK(count("b") == 1);
  CHECK(count("a") < many.added.size());
}

}  // namespace cluster::test
