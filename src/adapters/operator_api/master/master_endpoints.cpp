// Maps paths to their handlers, and serves the older endpoints. master_calls.cpp has the calls of
// the API v1; the older endpoints use them where they do the same.
#include "adapters/operator_api/master/master_endpoints.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "adapters/operator_api/api_request.hpp"
#include "adapters/operator_api/master/call_rights.hpp"
#include "adapters/operator_api/master/master_metrics.hpp"
#include "adapters/operator_api/master/old_pages.hpp"
#include "adapters/operator_api/page_response.hpp"
#include "adapters/operator_api/paths.hpp"
#include "base/text/hex.hpp"
#include "base/text/json_writer.hpp"
#include "node/gateway/authentication.hpp"
#include "node/gateway/option_names.hpp"
#include "runtime/http/parameters.hpp"
#include "runtime/http/target.hpp"
#include "runtime/http/warning.hpp"

namespace cluster::gateway {
namespace {

using MasterCall = mesos::master::Call;

constexpr std::string_view api_endpoint = "/api/v1";
constexpr std::array<std::string_view, 25> old_endpoints = {
    "/state",          "/state-summary",
    "/slaves",         "/frameworks",
    "/tasks",          "/roles",
    "/weights",        "/quota",
    "/flags",          "/version",
    "/health",         "/metrics/snapshot",
    "/redirect",       "/teardown",
    "/reserve",        "/unreserve",
    "/create-volumes", "/destroy-volumes",
    "/machine/down",   "/machine/up",
    "/files/browse",   "/maintenance/schedule",
    "/files/download", "/maintenance/status",
    "/files/read"};

// Older endpoints whose requests change something, with the part of the call that their body is.
struct Change {
  std::string_view endpoint;
  MasterCall::Type type;
  std::string_view part;  // JSON around the body.
  // Set: the body is a form, in which this field has the JSON, and another one the agent's id.
  std::string_view field{};
};
constexpr std::array<Change, 9> changes_by_post = {{
    {"/weights", MasterCall::UPDATE_WEIGHTS, R"({"update_weights":{"weight_infos":)"},
    {"/quota", MasterCall::SET_QUOTA, R"({"set_quota":{"quota_request":)"},
    {"/reserve", MasterCall::RESERVE_RESOURCES,
     R"({"reserve_resources":{"agent_id":{"value":""},"resources":)", "resources"},
    {"/unreserve", MasterCall::UNRESERVE_RESOURCES,
     R"({"unreserve_resources":{"agent_id":{"value":""},"resources":)", "resources"},
    {"/create-volumes", MasterCall::CREATE_VOLUMES,
     R"({"create_volumes":{"agent_id":{"value":""},"volumes":)", "volumes"},
    {"/destroy-volumes", MasterCall::DESTROY_VOLUMES,
     R"({"destroy_volumes":{"agent_id":{"value":""},"volumes":)", "volumes"},
    {"/maintenance/schedule", MasterCall::UPDATE_MAINTENANCE_SCHEDULE,
     R"({"update_maintenance_schedule":{"schedule":)"},
    {"/machine/down", MasterCall::START_MAINTENANCE, R"({"start_maintenance":{"machines":)"},
    {"/machine/up", MasterCall::STOP_MAINTENANCE, R"({"stop_maintenance":{"machines":)"},
}};

// Returns where a call about reservations names its agent.
mesos::AgentID& agent_in(MasterCall& call) {
  switch (call.type()) {
    case MasterCall::UNRESERVE_RESOURCES:
      return *call.mutable_unreserve_resources()->mutable_agent_id();
    case MasterCall::CREATE_VOLUMES: return *call.mutable_create_volumes()->mutable_agent_id();
    case MasterCall::DESTROY_VOLUMES: return *call.mutable_destroy_volumes()->mutable_agent_id();
    default: return *call.mutable_reserve_resources()->mutable_agent_id();
  }
}

std::string page_of(std::string_view endpoint, Reading& reading, const MasterFacts& master,
                    const Parameters& parameters) {
  const ClusterIndex& cluster = reading.cluster();
  if (endpoint == "/state") return state_page(cluster, master);
  if (endpoint == "/state-summary") return summary_page(cluster, master);
  if (endpoint == "/slaves") return slaves_page(cluster, parameters);
  if (endpoint == "/frameworks") return frameworks_page(cluster, parameters);
  if (endpoint == "/tasks") return tasks_page(cluster, parameters);
  if (endpoint == "/roles") return roles_page(cluster);
  return weights_page(cluster);
}

// Distinguishes the pages that one reading can have.
std::string name_of(std::string_view endpoint, const Parameters& parameters) {
  std::string name(endpoint);
  for (const auto& [key, value] : parameters) {
    if (key != "jsonp") name.append(1, '\n').append(key).append(1, '=').append(value);
  }
  return name;
}

}  // namespace

MasterEndpoints::MasterEndpoints(MasterEndpointParts parts, MasterFacts facts)
    : parts_(std::move(parts)),
      facts_(std::move(facts)),
      reader_(parts_.host, parts_.operators),
      events_(parts_.host, parts_.registry, reader_) {
  parts_.master.on_leading(lifeline_.guard([this](bool is_leading) {
    if (is_leading) facts_.elected = parts_.host.wall_now();
    if (!is_leading) events_.close_all();
  }));
  if (!parts_.on_agent_lost) return;
  parts_.registry.subscribe(
      lifeline_.guard([this](Position, const std::vector<ClusterEvent>& events) {
        for (const ClusterEvent& event : events) {
          if (event.kind == ClusterEvent::Kind::agent_lost) parts_.on_agent_lost(event.agent);
        }
      }));
}

bool MasterEndpoints::handle(HttpRequest& request, const std::shared_ptr<HttpReply>& reply) {
  static constexpr std::array api = {api_endpoint};
  if (request.path.ends_with(api_endpoint) &&
      !find_endpoint(request.path, "/master", api).empty()) {
    handle_api(request, reply);
    return true;
  }
  const std::string_view endpoint = find_endpoint(request.path, "/master", old_endpoints);
  if (endpoint.empty() || (endpoint == "/redirect" && !request.path.ends_with(endpoint))) {
    return false;
  }
  handle_old(endpoint, request, reply);
  return true;
}

void MasterEndpoints::handle_old(std::string_view endpoint, HttpRequest& request,
                                 const std::shared_ptr<HttpReply>& reply) {
  if (endpoint.starts_with("/files/")) {
    return reply->respond(refusal(404, "A master has no files; ask the agent of the task"));
  }
  const bool is_change = request.method == "POST" || request.method == "PUT" ||
                         (request.method == "DELETE" && endpoint == "/quota");
  const bool may_change =
      endpoint == "/teardown" ||
      std::ranges::find(changes_by_post, endpoint, &Change::endpoint) != changes_by_post.end();
  if (is_change && may_change) {
    const http::KnownParameters known{.strings = {"jsonp"}, .is_option = is_option_name};
    const std::string problem = http::problem_of_parameters(request, known);
    if (!problem.empty()) return reply->respond(refusal(400, problem));
    return handle_change(endpoint, request,
                         http::with_warning(reply, http::warning_of_parameters(request, known)));
  }
  // A page in response to DELETE would look like a successful change.
  const bool has_page =
      endpoint == "/quota" || endpoint == "/weights" || endpoint == "/maintenance/schedule";
  if (has_page && request.method != "GET" && request.method != "HEAD") {
    const std::string allowed = endpoint == "/quota" ? "GET, POST, PUT, DELETE" : "GET, POST, PUT";
    HttpResponse response =
        refusal(405, "Expecting one of " + allowed + ", received '" + request.method + "'");
    response.headers.emplace_back("Allow", allowed);
    return reply->respond(std::move(response));
  }
  parts_.host.post(lifeline_.guard([this, endpoint, request = std::move(request), reply] {
    serve_page(endpoint, request, reply);
  }));
}

void MasterEndpoints::handle_change(std::string_view endpoint, const HttpRequest& request,
                                    const std::shared_ptr<HttpReply>& reply) {
  auto call = std::make_shared<MasterCall>();
  if (endpoint == "/teardown") {
    const std::map<std::string, std::string> form = http::parse_form(request.body);
    const auto framework = form.find("frameworkId");
    if (framework == form.end()) {
      return reply->respond(
          refusal(400, "Missing 'frameworkId' query parameter in the request body"));
    }
    call->set_type(MasterCall::TEARDOWN);
    call->mutable_teardown()->mutable_framework_id()->set_value(framework->second);
  } else if (request.method == "DELETE") {  // "/quota/ROLE"
    const std::string path = std::string(endpoint) + "/";
    const std::size_t role = request.path.find(path);
    if (role == std::string::npos) return reply->respond(refusal(400, "Expecting '/quota/ROLE'"));
    call->set_type(MasterCall::REMOVE_QUOTA);
    call->mutable_remove_quota()->set_role(request.path.substr(role + path.size()));
  } else {
    const Change& change = *std::ranges::find(changes_by_post, endpoint, &Change::endpoint);
    std::string body = request.body;
    std::string agent;
    if (!change.field.empty()) {
      std::map<std::string, std::string> form = http::parse_form(request.body);
      for (const std::string& name : {std::string("slaveId"), std::string(change.field)}) {
        if (!form.contains(name)) {
          return reply->respond(
              refusal(400, "Missing '" + name + "' query parameter in the request body"));
        }
      }
      agent = form["slaveId"];
      body = form[std::string(change.field)];
    }
    const std::string json = std::string(change.part) + body + "}}";
    if (auto read = mesos::decode(json, mesos::Format::json, *call); !read) {
      return reply->respond(refusal(400, "Failed to parse the body: " + read.error().context));
    }
    call->set_type(change.type);
    if (!change.field.empty()) agent_in(*call).set_value(agent);
  }
  parts_.host.post(lifeline_.guard([this, call, asked = asked_by(request, reply)] {
    if (is_redirected(asked)) return;
    run(*call, asked,
        [reply = asked.reply](int status, const std::string& problem, const Response*) {
          reply->respond(refusal(status, problem));
        });
  }));
}

// A new cluster gets its id after the start, and members come and go.
void MasterEndpoints::update_facts() {
  const std::uint64_t id = parts_.registry.state().cluster().value();
  if (facts_.cluster.empty() && id != 0) facts_.cluster = hex_of(id);
  facts_.flags["cluster"] = facts_.cluster;
  facts_.flags["hostname"] = facts_.hostname;
  facts_.flags["port"] = std::to_string(facts_.http.port);
  if (parts_.log == nullptr) return;
  const auto voters =
      std::ranges::count(parts_.log->members().members, MemberRole::voter, &MemberInfo::role);
  facts_.flags["quorum"] = std::to_string(voters / 2 + 1);
}

// A sender whose token has ended since its admission counts as one without a login.
registry::CallerRights MasterEndpoints::rights_of(const Caller& sender) const {
  const auto caller = parts_.master.identify(sender);
  return registry::AccessControl(parts_.registry.state()).rights_of(caller ? *caller : Caller());
}

bool MasterEndpoints::is_redirected(const Asked& asked) {
  if (parts_.master.is_leading()) return false;
  asked.reply->respond(parts_.redirect(asked.target));
  return true;
}

void MasterEndpoints::serve_page(std::string_view endpoint, const HttpRequest& request,
                                 std::shared_ptr<HttpReply> reply) {
  update_facts();
  // Each master answers these about itself.
  if (endpoint == "/health") return reply->respond({});
  if (endpoint == "/version") return reply->respond(page_response(request, version_page()));
  if (endpoint == "/flags") return reply->respond(page_response(request, flags_page(facts_.flags)));
  if (endpoint == "/metrics/snapshot") {
    const registry::CallerRights rights = rights_of(caller_of(request));
    if (auto why = refusal_of_metrics(parts_.registry.state(), rights); !why.empty())
      return reply->respond(refusal(403, why));
    return reader_.read(rights, [request, reply, master = facts_, own = parts_.metrics(),
                                 now = parts_.host.wall_now()](Reading* reading) {
      const ClusterIndex* cluster = reading ? &reading->cluster() : nullptr;
      reply->respond(
          page_response(request, metrics_page(master_metrics(cluster, master, own, now))));
    });
  }
  if (endpoint == "/redirect") {
    if (!parts_.master.is_leading()) return reply->respond(parts_.redirect({}));
    return reply->respond(
        {.status = 307, .headers = {{"Location", "//" + to_string(facts_.http)}}});
  }

  const Asked asked = asked_by(request, reply);
  if (is_redirected(asked)) return;
  const auto run_for_part = [&](MasterCall::Type type, auto part) {
    MasterCall call;
    call.set_type(type);
    run(call, asked,
        [request, reply, part](int status, const std::string& problem, const Response* response) {
          if (response == nullptr) return reply->respond(refusal(status, problem));
          reply->respond(
              page_response(request, mesos::encode(part(*response), mesos::Format::json)));
        });
  };
  if (endpoint == "/quota") {
    return run_for_part(MasterCall::GET_QUOTA,
                        [](const Response& all) { return all.get_quota().status(); });
  }
  if (endpoint == "/maintenance/schedule") {
    return run_for_part(MasterCall::GET_MAINTENANCE_SCHEDULE, [](const Response& all) {
      return all.get_maintenance_schedule().schedule();
    });
  }
  if (endpoint == "/maintenance/status") {
    return run_for_part(MasterCall::GET_MAINTENANCE_STATUS,
                        [](const Response& all) { return all.get_maintenance_status().status(); });
  }
  const bool is_only_for_post =
      endpoint != "/weights" &&
      std::ranges::find(changes_by_post, endpoint, &Change::endpoint) != changes_by_post.end();
  if (is_only_for_post || endpoint == "/teardown") {
    HttpResponse response = refusal(405, "Expecting 'POST', received '" + request.method + "'");
    response.headers.emplace_back("Allow", "POST");
    return reply->respond(std::move(response));
  }
  reader_.read(rights_of(asked.caller), [this_endpoint = endpoint, request, reply,
                                         master = facts_](Reading* reading) {
    if (reading == nullptr) return reply->respond(refusal(503, "This master has stopped leading"));
    const std::string& page = reading->page(name_of(this_endpoint, request.parameters), [&] {
      return page_of(this_endpoint, *reading, master, request.parameters);
    });
    reply->respond(page_response(request, page));
  });
}

}  // namespace cluster::gateway
