// Changes of services: operators change a service's record, and the engine (src/services) follows.
#include <algorithm>
#include <memory>
#include <utility>

#include "master/saturating.hpp"
#include "operator/access.hpp"
#include "operator/requests.hpp"
#include "registry/state/format.hpp"
#include "services/changes.hpp"
#include "services/move_requests.hpp"

namespace cluster::operators {
namespace {

using services::ChangedService;

// Makes the new record; null: there is no such service.
using MakeService = std::function<Result<ChangedService>(const ServiceRecord* known)>;

DocumentChange::Make make_document(const ClusterState& state, std::string name, MakeService make) {
  return [&state, name = std::move(name),
          make = std::move(make)](const DocumentRecord* document) -> Result<ChangedDocument> {
    const auto known = services::find_service(state, name);
    if (!known && known.error().code != Errc::not_found) return known.error();
    auto made = make(known ? &known->record : nullptr);
    if (!made) return std::move(made).error();
    if (made->is_same) return ChangedDocument{.value = document->value};
    return ChangedDocument{.value = Bytes(to_json(made->record)), .jobs = std::move(made->jobs)};
  };
}

// A service without volumes has no document of them.
Result<ChangedDocument> change_volumes(const ClusterState& state,
                                       const wire::ChangeServiceRequest& change) {
  const auto volumes = services::change_volumes(state, change);
  if (!volumes) return volumes.error();
  if (volumes->homes.empty()) return ChangedDocument{};
  return ChangedDocument{.value = Bytes(to_json(*volumes))};
}

}  // namespace

void Requests::change_document(const Call& call, std::string document, std::string what,
                               DocumentChange::Make make) {
  try_change(std::make_shared<DocumentChange>(DocumentChange{.state = state_,
                                                             .document = std::move(document),
                                                             .who = call.request.who,
                                                             .from = call.request.caller.from,
                                                             .what = std::move(what),
                                                             .make = std::move(make),
                                                             .reply = call.reply,
                                                             .pending = changes_}),
             call.at, call.effects);
}

void Requests::on(const Call& call, const wire::DeployRequest& deploy) {
  if (!has_format(call, registry::format_of_documents) || !has_room(call)) return;
  if (!is_allowed(call, deploy.job)) return;
  if (!deploy.schedule.times.empty()) return create_schedule(call, deploy);
  const services::ChangeOrigin origin{.by = call.request.who, .at = call.at.wall};
  change_document(call, document_of_service(deploy.job.name), "deploy " + deploy.job.name,
                  make_document(state_, deploy.job.name,
                                [&state = state_, deploy, origin](const ServiceRecord* known) {
                                  return services::deploy(state, known, deploy, origin);
                                }));
}

void Requests::on(const Call& call, const wire::ChangeServiceRequest& change) {
  if (!has_format(call, registry::format_of_documents) || !has_room(call)) return;
  if (services::changes_volumes(change.action)) {
    return change_document(
        call, document_of_volumes(change.name), audit_text(change),
        [&state = state_, change](const DocumentRecord*) { return change_volumes(state, change); });
  }
  const bool is_service = state_.documents().contains(document_of_service(change.name));
  const JobRecord* job = state_.find(JobId(change.name));
  if (!is_service && job != nullptr && change.action == wire::ServiceAction::scale) {
    return propose(call, audit_text(change), services::scale_job(*job, change.number, call.at.wall),
                   [](const std::string& why) { return failure(Errc::invalid_argument, why); });
  }
  if (!is_service) {
    return call.reply(failure(Errc::not_found, "no service " + change.name));
  }
  const services::ChangeOrigin origin{.by = call.request.who, .at = call.at.wall};
  change_document(call, document_of_service(change.name), audit_text(change),
                  make_document(state_, change.name,
                                [&state = state_, change,
                                 origin](const ServiceRecord* known) -> Result<ChangedService> {
                                  if (known == nullptr) {
                                    return Error{Errc::not_found, "no service " + change.name};
                                  }
                                  return services::change(state, *known, change, origin);
                                }));
}

void Requests::on(const Call& call, const wire::GetServices& get) {
  const DocumentRecord* document =
      get.name.empty() ? nullptr : state_.documents().get(document_of_service(get.name));
  const Duration wait = std::min(get.wait, limits_.job_wait_max);
  if (!document || document->revision > get.after || wait <= Duration::zero()) {
    return queries_.push_back(
        {get, call.reply, registry::AccessControl(state_).rights_of(call.request.caller)});
  }
  if (!has_room(call)) return;
  services_.push_back({.request = get,
                       .caller = call.request.caller,
                       .until = master::saturating_add(call.at.now, wait),
                       .reply = call.reply,
                       .cancel = call.request.cancel});
}

void Requests::answer_services(const std::function<bool(const ServiceWait&)>& is_due) {
  std::erase_if(services_, [&](ServiceWait& wait) {
    if (!is_due(wait)) return false;
    queries_.push_back({wait.request, std::move(wait.reply),
                        registry::AccessControl(state_).rights_of(wait.caller)});
    return true;
  });
}

}  // namespace cluster::operators
