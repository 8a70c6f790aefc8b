#include "adapters/operator_api/agent/agent_endpoints.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <set>
#include <utility>

#include "adapters/operator_api/master/master_facts.hpp"
#include "adapters/operator_api/page_response.hpp"
#include "adapters/operator_api/paths.hpp"
#include "agentlib/address_attributes.hpp"
#include "agentlib/agent_parts.hpp"
#include "agentlib/core.hpp"
#include "base/text/json_writer.hpp"
#include "base/text/parse.hpp"

namespace cluster::gateway {
namespace {

using AgentCall = mesos::agent::Call;

constexpr std::string_view agent_process = "/slave(1)";
constexpr std::string_view agent_api = "/api/v1";
constexpr std::array<std::string_view, 11> agent_endpoints = {
    "/state",   "/monitor/statistics", "/containers", "/metrics/snapshot", "/flags",      "/health",
    "/version", "/files/browse",       "/files/read", "/files/download",   "/files/debug"};

// Mesos reads at most this much at once.
constexpr std::size_t read_size_max = 16 * 4096;

std::vector<agentlib::TaskRow> rows_of(const agentlib::Tasks& tasks) {
  std::vector<agentlib::TaskRow> rows;
  for (const wire::AgentTask& known : tasks.known()) {
    const agentlib::TaskRow* row = tasks.find({known.framework, known.status.task});
    if (row != nullptr) rows.push_back(*row);
  }
  return rows;
}

// Returns nothing if the parameter is there and no number; -1 asks for the size of a file.
std::optional<std::int64_t> number_in(const HttpRequest& request, const char* name,
                                      std::int64_t otherwise) {
  const auto found = request.parameters.find(name);
  if (found == request.parameters.end()) return otherwise;
  const auto value = to_number<std::int64_t>(found->second);
  return value && *value >= -1 ? value : std::nullopt;
}

std::string file_part_page(std::string_view data, std::uint64_t offset) {
  std::string text;
  JsonWriter out(text);
  out.open_object();
  out.field("data", data);
  out.field("offset", offset);
  out.close_object();
  return text;
}

HttpResponse file_refusal(const Error& error) {
  return refusal(status_of_file(error.code), error.context);
}

}  // namespace

AgentEndpoints::AgentEndpoints(Agent& agent, AgentFacts facts)
    : agent_(agent),
      host_(agentlib::AgentParts::host(agent)),
      facts_(std::move(facts)),
      files_(facts_.directory),
      access_(agent),
      downloads_(host_, files_),
      sessions_(agent, host_) {}

std::string_view AgentEndpoints::endpoint_of(std::string_view path) {
  static constexpr std::array api = {agent_api};
  if (path.ends_with(agent_api) && !find_endpoint(path, agent_process, api).empty()) {
    return agent_api;
  }
  return find_endpoint(path, agent_process, agent_endpoints);
}

bool AgentEndpoints::handle(const Caller& sender, HttpRequest& request,
                            const std::shared_ptr<HttpReply>& reply) {
  const std::string_view endpoint = endpoint_of(request.path);
  if (endpoint.empty()) return false;
  if (endpoint == agent_api) {
    handle_api(sender, request, reply);
    return true;
  }
  host_.post(lifeline_.guard([this, sender, endpoint, request = std::move(request), reply] {
    if (endpoint.starts_with("/files/")) return serve_files(sender, endpoint, request, reply);
    serve_page(sender, endpoint, request, reply);
  }));
  return true;
}

void AgentEndpoints::serve_files(const Caller& sender, std::string_view endpoint,
                                 const HttpRequest& request, const Reply& reply) {
  if (endpoint == "/files/debug") return reply->respond(page_response(request, "{}"));
  const auto path = request.parameters.find("path");
  if (path == request.parameters.end() || path->second.empty()) {
    return reply->respond(refusal(400, "Expecting 'path=value' in query."));
  }
  require_file(sender, path->second, reply,
               [this, endpoint, file = path->second, request](const Reply& to) {
                 serve_file(endpoint, file, request, to);
               });
}

void AgentEndpoints::require_file(const Caller& sender, const std::string& path, const Reply& reply,
                                  AgentAccess::OnAdmitted on_admitted) {
  const auto task = files_.task_of(path);
  if (!task) return reply->respond(file_refusal(task.error()));
  access_.require_task(access_to(sender, Right::output, *task),
                       agentlib::no_sandbox_file(path).context, reply, std::move(on_admitted));
}

void AgentEndpoints::serve_file(std::string_view endpoint, const std::string& path,
                                const HttpRequest& request, const Reply& reply) {
  if (endpoint == "/files/download") return downloads_.start(path, reply);
  if (endpoint == "/files/browse") {
    return host_.post_disk([files = files_, path, request, reply] {
      const auto found = files.list(path);
      reply->respond(found ? page_response(request, files_page(*found))
                           : file_refusal(found.error()));
    });
  }
  const auto offset = number_in(request, "offset", -1);
  const auto length = number_in(request, "length", -1);
  if (!offset) return reply->respond(refusal(400, "Failed to parse offset: it must be -1 or more"));
  if (!length) return reply->respond(refusal(400, "Failed to parse length: it must be -1 or more"));
  const std::size_t size =
      *length < 0 ? read_size_max : std::min(static_cast<std::size_t>(*length), read_size_max);
  host_.post_disk([files = files_, path, offset = *offset, size, request, reply] {
    const bool wants_size = offset < 0;
    const auto part = files.read(path, wants_size ? 0 : static_cast<std::uint64_t>(offset),
                                 wants_size ? 0 : size);
    if (!part) return reply->respond(file_refusal(part.error()));
    reply->respond(page_response(request, wants_size ? file_part_page({}, part->size)
                                                     : file_part_page(part->data, part->offset)));
  });
}

Metrics AgentEndpoints::metrics() const {
  Metrics all = host_.metrics();
  const Metrics own = agent_.metrics();
  all.insert(all.end(), own.begin(), own.end());
  return all;
}

AgentFacts AgentEndpoints::facts() const {
  AgentFacts present = facts_;
  AgentRecord& record = present.record;
  record.endpoint = agent_.endpoint();
  record.attributes = agentlib::with_advertised_host(record.attributes, record.endpoint.host);
  return present;
}

void AgentEndpoints::read_facts(const Caller& sender, const Reply& reply,
                                std::function<void(const AgentFacts&)> use) {
  if (facts_.record.reservations.empty()) return use(facts());
  std::vector<wire::AccessQuery> queries;
  for (const Reservation& one : facts_.record.reservations) {
    wire::AccessQuery& query = queries.emplace_back(access_to(sender, Right::view));
    query.job = wire::any_job;
    query.role = one.holders.back().role;
    query.is_filter = true;
  }
  auto on_checked =
      [this, reply, then = std::move(use)](const Result<agentlib::AccessGate::Refusals>& refusals) {
        if (!refusals) return reply->respond(refusal(503, refusals.error().context));
        AgentFacts visible = facts();
        visible.record.reservations.clear();
        for (std::size_t i = 0; i < refusals->size(); ++i) {
          if ((*refusals)[i].empty())
            visible.record.reservations.push_back(facts_.record.reservations[i]);
        }
        then(visible);
      };
  agentlib::AgentParts::gate(agent_).check_all(std::move(queries),
                                               lifeline_.guard(std::move(on_checked)));
}

void AgentEndpoints::read(const Caller& sender, bool with_usage, const Reply& reply, Use use) {
  auto select = lifeline_.guard([this, sender, with_usage, reply,
                                 then = std::move(use)](const std::vector<TaskKey>& sandboxes) {
    std::vector<agentlib::TaskRow> all = rows_of(agentlib::AgentParts::core(agent_).tasks());
    std::set<TaskKey> tasks(sandboxes.begin(), sandboxes.end());
    for (const agentlib::TaskRow& row : all) tasks.insert(row.key);
    auto on_visible = [this, with_usage, then, rows = std::move(all),
                       kept = sandboxes](const std::set<TaskKey>& visible) mutable {
      std::erase_if(rows, [&](const agentlib::TaskRow& row) { return !visible.contains(row.key); });
      std::erase_if(kept, [&](const TaskKey& key) { return !visible.contains(key); });
      make_view(std::move(rows), std::move(kept), with_usage, then);
    };
    access_.select_visible(sender, std::move(tasks), reply, std::move(on_visible));
  });
  host_.post_disk([&host = host_, files = files_, select] {
    host.post([next = select, sandboxes = files.tasks()]() mutable { next(sandboxes); });
  });
}

// Metrics describe all tasks, so they need the permission for the whole cluster.
void AgentEndpoints::read_metrics(const Caller& sender, const Reply& reply,
                                  std::function<void(const NamedValues&)> use) {
  access_.require(
      access_to(sender, Right::view), reply, [this, then = std::move(use)](const Reply&) {
        make_view(
            rows_of(agentlib::AgentParts::core(agent_).tasks()), {}, false,
            [then, own = metrics(), now = host_.wall_now(), is_registered = agent_.is_registered()](
                const AgentView& view) { then(agent_metrics(view, is_registered, own, now)); });
      });
}

// Responses show only the usage of the tasks in `rows`.
void AgentEndpoints::make_view(std::vector<agentlib::TaskRow> rows, std::vector<TaskKey> sandboxes,
                               bool with_usage, Use use) {
  auto go_on = [&host = host_, sandboxes = std::move(sandboxes), agent = facts(),
                rows = std::move(rows),
                use = std::move(use)](std::vector<TaskUsage> usage) mutable {
    host.post_disk([sandboxes = std::move(sandboxes), agent = std::move(agent),
                    rows = std::move(rows), use = std::move(use),
                    usage = std::move(usage)]() mutable {
      use(AgentView{
          .agent = agent, .frameworks = index_tasks(rows, sandboxes), .usage = std::move(usage)});
    });
  };
  if (!with_usage) return go_on({});
  agent_.usage().then([go_on = std::move(go_on)](Result<std::vector<TaskUsage>> usage) mutable {
    go_on(usage ? *std::move(usage) : std::vector<TaskUsage>());
  });
}

void AgentEndpoints::serve_page(const Caller& sender, std::string_view endpoint,
                                const HttpRequest& request, const Reply& reply) {
  if (endpoint == "/health") return reply->respond({});
  if (endpoint == "/version") return reply->respond(page_response(request, version_page()));
  if (endpoint == "/flags") return reply->respond(page_response(request, flags_page(facts_.flags)));
  if (endpoint == "/metrics/snapshot") {
    return read_metrics(sender, reply, [request, reply](const NamedValues& values) {
      reply->respond(page_response(request, metrics_page(values)));
    });
  }
  if (endpoint == "/state") {
    return read_facts(sender, reply, [this, sender, request, reply](const AgentFacts& visible) {
      read(sender, false, reply, [request, reply, visible](const AgentView& view) {
        reply->respond(page_response(
            request, agent_state_page({.agent = visible, .frameworks = view.frameworks})));
      });
    });
  }
  read(sender, true, reply,
       [is_containers = endpoint == "/containers", request, reply](const AgentView& view) {
         reply->respond(
             page_response(request, is_containers ? containers_page(view) : statistics_page(view)));
       });
}

}  // namespace cluster::gateway
