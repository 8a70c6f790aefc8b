#include "agentlib/owned_requests.hpp"

#include <unistd.h>

#include <utility>
#include <vector>

#include "agentlib/storage/identity_files.hpp"
#include "api/wire/monitor_messages.hpp"
#include "api/wire/volume_messages.hpp"
#include "base/reasons/sentences.hpp"
#include "base/task/spec_rules.hpp"

namespace cluster::agentlib {
namespace {

// Each volume costs a query to the leader.
constexpr std::size_t authorised_parts_max = 4096;

void name_object(wire::AccessQuery& query, const wire::VolumeRow& row) {
  query.stored_volume = row.name;
  query.role = row.role;
}

void name_object(wire::AccessQuery& query, const TaskUsage& row) {
  query.framework = row.framework;
  query.task = row.task;
}

// Returns a query for each volume that the request reads or writes. It reads files.
Result<std::vector<wire::AccessQuery>> volume_queries(const std::string& directory,
                                                      const wire::AccessQuery& common,
                                                      const wire::AdminBody& request) {
  std::vector<wire::AccessQuery> queries;
  std::string problem;
  const auto add = [&](const std::string& name, const std::string& role_if_new) {
    wire::AccessQuery& query = queries.emplace_back(common);
    query.stored_volume = name;
    if (!rules::is_scoped_id(name)) {
      problem = rules::problem_of_scoped_id("the volume's name", name);
    } else if (const auto identity = read_identity(directory, name)) {
      const bool is_new =
          *identity == VolumeIdentity() && ::access((directory + "/" + name).c_str(), F_OK) != 0;
      query.role = is_new ? role_if_new : identity->role;
    }
    return query.role;
  };
  if (const auto* remove = request.get_if<wire::RemoveVolume>()) add(remove->name, "");
  if (const auto* change = request.get_if<wire::ChangeVolume>()) {
    add(change->name, "");
    queries.back().only_reads = change->action == wire::VolumeAction::snapshot;
  }
  if (const auto* start = request.get_if<wire::StartVolumeOperation>()) {
    if (start->parts.empty() || start->parts.size() > authorised_parts_max)
      return Error{Errc::invalid_argument, "name 1 to 4096 volumes"};
    for (const wire::VolumePart& part : start->parts) {
      const bool is_restore = start->kind == wire::VolumeOperationKind::restore;
      const std::string role = add(part.volume, is_restore ? part.role : "");
      queries.back().only_reads = !is_restore;
      if (start->kind == wire::VolumeOperationKind::copy)
        add(part.target, part.role.empty() ? role : part.role);
    }
  }
  if (!problem.empty()) return Error{Errc::invalid_argument, problem};
  return queries;
}

}  // namespace

bool OwnedRequests::covers(const wire::AdminBody& request) {
  if (const auto* change = request.get_if<wire::ChangeVolume>())
    return change->action == wire::VolumeAction::snapshot;
  if (const auto* start = request.get_if<wire::StartVolumeOperation>())
    return start->kind <= wire::VolumeOperationKind::restore && start->task.empty();
  return request.is<wire::GetUsage, wire::GetVolumes, wire::RemoveVolume>();
}

void OwnedRequests::authorise(const Caller& caller, const wire::AdminBody& request, Serve serve,
                              Answer answer) {
  const bool is_list = request.is<wire::GetUsage, wire::GetVolumes>();
  wire::AccessQuery query;
  query.right = is_list ? Right::view : Right::agents;
  query.caller = caller;
  query.is_filter = true;
  // One query is enough for a caller who has the permission for the whole cluster.
  gate_.check(query, lifeline_.guard([this, query, request, is_list, serve,
                                      answer](const AccessGate::Verdict& verdict) {
    if (verdict.is_allowed()) return serve(answer);
    if (verdict.is_undecided) return answer(reasons::denial_error(verdict.refusal));
    if (is_list) return authorise_list(query, request, serve, answer);
    authorise_change(query, request, serve, answer);
  }));
}

void OwnedRequests::authorise_list(wire::AccessQuery query, const wire::AdminBody& request,
                                   const Serve& serve, const Answer& answer) {
  const Answer filtered = lifeline_.guard([this, query, answer](Result<wire::AdminBody> all) {
    if (!all) return answer(std::move(all));
    if (const auto* usage = all->get_if<wire::UsageRows>()) return filter(query, *usage, answer);
    filter(query, all->get<wire::VolumeRows>(), answer);
  });
  // A master that knows no owners of volumes refuses this, so their list never looks empty.
  (request.is<wire::GetUsage>() ? query.job : query.stored_volume) = wire::any_job;
  query.is_filter = false;
  gate_.check(std::move(query), [serve, answer, filtered](const AccessGate::Verdict& verdict) {
    verdict.is_allowed() ? serve(filtered) : answer(reasons::denial_error(verdict.refusal));
  });
}

template <class Rows>
void OwnedRequests::filter(const wire::AccessQuery& common, const Rows& all, const Answer& answer) {
  std::vector<wire::AccessQuery> queries;
  for (const auto& row : all.rows) name_object(queries.emplace_back(common), row);
  gate_.check_all(std::move(queries), [all, answer](const Result<AccessGate::Refusals>& refusals) {
    if (!refusals) return answer(refusals.error());
    Rows visible;
    for (std::size_t i = 0; i < all.rows.size(); ++i) {
      if ((*refusals)[i].empty()) visible.rows.push_back(all.rows[i]);
    }
    answer(wire::AdminBody(std::move(visible)));
  });
}

void OwnedRequests::authorise_change(wire::AccessQuery query, const wire::AdminBody& request,
                                     const Serve& serve, const Answer& answer) {
  const auto conclude = [serve, answer](const Result<AccessGate::Refusals>& refusals) {
    if (!refusals) return answer(refusals.error());
    for (const std::string& refusal : *refusals) {
      if (!refusal.empty()) return answer(reasons::denial_error(refusal));
    }
    serve(answer);
  };
  auto check = lifeline_.guard([this, conclude](const Result<std::vector<wire::AccessQuery>>& all) {
    all ? gate_.check_all(*all, conclude) : conclude(all.error());
  });
  query.is_filter = false;
  host_.post_disk([&host = host_, directory = directory_, query, request, check] {
    host.post(
        [next = check, all = volume_queries(directory, query, request)]() mutable { next(all); });
  });
}

}  // namespace cluster::agentlib
