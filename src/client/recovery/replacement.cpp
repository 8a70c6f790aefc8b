// `AgentApi::replace_machine`. It confirms the loss, lets `ReplacementRules` restore the volumes
// and remove the agent, and then removes the master. A repeated call acts on what is left.
#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "api/model/service_volumes.hpp"
#include "api/model/volume_backups.hpp"
#include "api/wire/access_messages.hpp"
#include "api/wire/monitor_messages.hpp"
#include "api/wire/service_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "base/reasons/sentences.hpp"
#include "client/advice/lost_volumes.hpp"
#include "client/advice/replacement_rules.hpp"
#include "client/agents/machine_probe.hpp"
#include "client/lookups/feature_objects.hpp"
#include "client/lookups/missing_feature.hpp"
#include "client/masters/reports.hpp"
#include "client/recovery/machine_finder.hpp"
#include "client/steps/call_host.hpp"
#include "client/steps/on_thread.hpp"
#include "client/tasks/task_finder.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

class MachineReplacer {
 public:
  MachineReplacer(const Call& call, const Client& client, std::string name,
                  const ReplaceMachineOptions& options)
      : call_(call),
        client_(ClientAccess::borrow(client, stop_.token())),
        name_(std::move(name)),
        options_(options) {}

  Result<MachineReplacement> run() {
    auto done = steps_.run({{.run =
                                 [this] {
                                   return check_permissions({Right::agents, Right::view});
                                 }},
                            {.round = [this] { return confirm_loss(); }},
                            {.run = [this] { return check_silence(); }},
                            {.run = [this] { return prepare_rules(); }},
                            {.round = [this] { return follow_rules(false); }},
                            {.run = [this] { return list_services(); }}});
    if (done && !options_.dry_run) {
      steps_.set_begun();
      done = steps_.run({{.round = [this] { return follow_rules(true); }},
                         {.run = [this] { return remove_member(); }},
                         {.round = [this] { return await_services(); }}});
      if (!done) done = with_advice(done.error());
    }
    if (done) return plan_;
    Error error = done.error();
    if (const auto ended = call_.ended()) error.code = ended->code;
    return error;
  }

 private:
  static constexpr StepWait polling{.interval = std::chrono::milliseconds(250)};

  static Error with_advice(Error error) {
    error.outcome = Outcome::maybe;
    if (error.reason != reasons::source_returned && error.reason != reasons::restore_cancelled)
      error.context += "; repeat the replacement to finish it";
    return error;
  }

  // Lists omit what the caller may not see, and those volumes would be given up unnoticed.
  Result<void> check_permissions(std::initializer_list<Right> rights) const {
    for (const Right right : rights) {
      const auto access = call_.ask<wire::AccessAnswer>(wire::CheckAccess{.right = right}).get();
      if (!access) return access.error();
      if (!access->refusal.empty()) return reasons::denial_error(access->refusal);
    }
    return {};
  }

  Result<FoundMachine> read_machine() const {
    auto agents = call_.ask<wire::AgentRows>(wire::GetAgents()).get();
    if (!agents) return agents.error();
    const auto members = client_.master_api().members().get();
    if (!members) return members.error();
    KnownMachines known{*std::move(agents), members->members};
    auto authority =
        call_.ask<wire::AuthorityAnswer>(wire::GetAuthority{.wants_identities = true}).get();
    if (!authority && authority.error().code != Errc::not_found) return authority.error();
    if (authority) known.authority = *std::move(authority);
    return find_machine(known, name_);
  }

  // The connection of a machine that has lost its power stays open for a while.
  bool agent_responds(const AgentRecord& agent) const {
    const auto response = call_
                              .ask_agent<wire::VolumeRows>({agent.id, agent.endpoint},
                                                           wire::GetVolumes(), report_timeout)
                              .get();
    return response || response.error().code == Errc::permission ||
           is_feature_missing(response.error());
  }

  Result<bool> confirm_loss() {
    const auto machine = read_machine();
    if (!machine) return machine.error();
    const auto& [hostname, agent, member] = *machine;
    if (agent && agent->connected && agent_responds(agent->record)) {
      return Error{Errc::failed,
                   fmt::format("{} is not lost: its agent is connected; `cluster agents drain "
                               "--move-volumes {}` empties it without losing data",
                               hostname, agent->record.id.value())};
    }
    if (member) {
      const auto status =
          call_.ask_at<wire::MasterStatus>(member->endpoint, wire::GetStatus(), report_timeout)
              .get();
      if (status && status->self == member->id) {
        return Error{Errc::failed,
                     hostname + " is not lost: its master responds; repair it, or turn it off"};
      }
    }
    plan_ = {.hostname = hostname,
             .agent = agent ? agent->record.id.value() : "",
             .member = member ? member->id : NodeId()};
    if (options_.dry_run) return true;
    if (agent && agent->connected) {
      return steps_.wait("the agent of " + hostname + " is still connected to the leader",
                         {.patience = std::chrono::minutes(2)});
    }
    if (member && member->is_heard) {
      return steps_.wait("the leader still hears the master of " + hostname,
                         {.patience = 2 * report_timeout});
    }
    return true;
  }

  // A plan is also shown for a machine that has yet to be switched off.
  Result<void> check_silence() {
    const auto agents = call_.ask<wire::AgentRows>(wire::GetAgents()).get();
    if (!agents) return agents.error();
    auto is_off = check_machine_is_off(*agents, plan_.agent);
    if (is_off || !options_.dry_run) return is_off;
    warnings_.push_back(is_off.error().context);
    return {};
  }

  Result<void> prepare_rules() {
    if (options_.copy_from && options_.replicas != ReplicaRestore::copy)
      return Error{Errc::invalid_argument, "--copy-from needs --replicas copy"};
    if (plan_.member && !options_.dry_run) {
      if (auto allowed = check_permissions({Right::members}); !allowed) return allowed;
    }
    if (!options_.to.empty()) {
      const auto target = client_.agent_api().get(options_.to).get();
      if (!target) return target.error();
      options_.to = target->id.value();
    }
    if (!plan_.agent.empty()) next_ = rules_.emplace(plan_.agent, options_).first_step();
    return {};
  }

  // Sends one request. Returns true at the end, or before a change that it may not make.
  Result<bool> follow_rules(bool may_change) {
    if (!rules_) return true;
    const bool is_change = next_.kind == ReplacementStep::Kind::change;
    if (next_.kind == ReplacementStep::Kind::done || (is_change && !may_change)) {
      MachineReplacement plan = rules_->plan();
      plan.member = plan_.member;
      plan.services = std::move(plan_.services);
      plan.warnings.insert(plan.warnings.end(), warnings_.begin(), warnings_.end());
      plan_ = std::move(plan);
      return true;
    }
    const auto response = is_change ? call_.change<wire::AdminBody>(next_.request, {}).get()
                                    : call_.ask<wire::AdminBody>(next_.request).get();
    if (!response && is_failover(response.error())) return response.error();
    auto next = rules_->next_step(response);
    if (!next) return next.error();
    next_ = *std::move(next);
    return next_.waits_for.empty() ? Result<bool>(false) : steps_.wait(next_.waits_for, polling);
  }

  // Lost tasks still name the services after an earlier call has restored their volumes.
  Result<void> list_services() {
    const auto tasks = select_tasks(call_, wire::SearchTasks()).get();
    if (!tasks) return tasks.error();
    const auto services = client_.service_api().list().get();
    if (!services) return services.error();
    const auto all = client_.volume_api().protection().get();
    if (!all) return all.error();
    const auto agents = call_.ask<wire::AgentRows>(wire::GetAgents()).get();
    if (!agents) return agents.error();
    for (const VolumeProtection& volume : all->volumes) {
      stateful_.insert(volume.service);
      const wire::AgentRow* agent = find_agent_row(*agents, volume.agent);
      if (volume.instance && volume.agent != plan_.agent && agent != nullptr && !agent->connected &&
          agent->record.state != AgentRecord::State::gone)
        other_losses_[volume.service] = agent->record.id;
    }
    std::set<std::string> jobs;
    for (const wire::TaskRow& task : tasks->rows) {
      if (task.job && !plan_.agent.empty() && task.agent.value() == plan_.agent &&
          (!is_terminal(task.status.state) || task.status.state == TaskState::lost))
        jobs.insert(task.job->job.value());
    }
    const auto ran_there = [&](const ServiceVersion& version) {
      return jobs.contains(version.job);
    };
    for (const ServiceInfo& service : *services) {
      if (std::ranges::any_of(service.versions, ran_there) ||
          std::ranges::count(plan_.volumes, service.name, &LostVolumeInfo::service) > 0)
        plan_.services.push_back(service.name);
    }
    return note_unconfirmed_volumes(*agents);
  }

  // Restored masters wait for every agent, because a volume may have moved to it.
  Result<void> note_unconfirmed_volumes(const wire::AgentRows& agents) {
    if (plan_.agent.empty()) return {};
    const auto known = select_services(call_, wire::GetServices{.volumes = true}).get();
    if (!known) return known.error();
    const auto other = std::ranges::find_if(agents.rows, [&](const wire::AgentRow& row) {
      return !row.connected && row.record.id.value() != plan_.agent &&
             row.record.state != AgentRecord::State::gone;
    });
    const auto stays_unconfirmed = [&](const VolumeHome& home) {
      const auto lost = std::ranges::find(plan_.volumes, home.volume, &LostVolumeInfo::name);
      return is_unconfirmed(home) && (home.agent != plan_.agent || lost == plan_.volumes.end() ||
                                      lost->action == LostVolumeAction::give_up);
    };
    for (const ServiceVolumes& volumes : known->volumes) {
      if (std::ranges::none_of(volumes.homes, stays_unconfirmed)) continue;
      if (other != agents.rows.end()) other_losses_.emplace(volumes.service, other->record.id);
      warnings_.push_back(fmt::format(
          "the masters were restored; if a volume of {} has moved to {} since their backup, that "
          "copy is given up",
          volumes.service, plan_.hostname));
      plan_.warnings.push_back(warnings_.back());
    }
    return {};
  }

  Result<void> remove_member() const {
    if (!plan_.member) return {};
    auto now = client_.master_api().members().get();
    if (now && std::ranges::count(now->members, plan_.member, &MemberInfo::id) > 0)
      now = client_.master_api().change_members({.remove = {plan_.member}}).get();
    return now ? Result<void>() : now.error();
  }

  // Fails if waiting is useless, because the service has a volume on another lost machine.
  Result<void> check_other_losses(const std::string& service) {
    constexpr auto return_time = std::chrono::seconds(15);  // It may just have been started.
    const auto other = other_losses_.find(service);
    if (other == other_losses_.end() || host_.now() - *waits_since_ < return_time) return {};
    const auto agents = call_.ask<wire::AgentRows>(wire::GetAgents()).get();
    const wire::AgentRow* agent = agents ? find_agent_row(*agents, other->second.value()) : nullptr;
    if (agent == nullptr || !has_agent_timed_out(*agent)) return {};
    return Error{Errc::failed, fmt::format("{} is removed, but service {} also waits for {}, "
                                           "which is lost too; ask `cluster doctor` again",
                                           plan_.hostname, service, agent->record.hostname)};
  }

  // Fewer machines may lack room for all instances of a stateless service, so one is enough.
  Result<bool> await_services() {
    if (options_.ready_timeout <= Duration()) return true;
    if (!waits_since_) waits_since_ = host_.now();
    for (; ready_services_ < plan_.services.size(); ++ready_services_) {
      const std::string& name = plan_.services[ready_services_];
      const auto service = client_.service_api().get(name).get();
      if (!service && service.error().code != Errc::not_found) return service.error();
      if (!service || service->is_stopping) continue;
      const auto instances = client_.service_api().list_instances({.service = name}).get();
      if (!instances) return instances.error();
      auto ready = std::ranges::count_if(*instances, [&](const InstanceInfo& one) {
        return one.is_ready && one.agent != plan_.agent;
      });
      // The service counts an instance only after `healthy_for`, so not one that crashes at once.
      ready = std::min<std::ptrdiff_t>(ready, service->ready);
      for (const VersionCount& count : service->counts) ready += count.completed;
      if (ready >= service->instances || (ready > 0 && !stateful_.contains(name))) continue;
      if (auto alone = check_other_losses(name); !alone) return alone.error();
      if (host_.now() - *waits_since_ < options_.ready_timeout) return steps_.wait({}, polling);
      return Error{Errc::failed,
                   fmt::format("{} is removed, but service {} has {} of {} ready; `cluster why {}` "
                               "says more",
                               plan_.hostname, name, ready,
                               count_of(service->instances, "instance"), shell_word(name))};
    }
    return true;
  }

  const Call& call_;
  const StopWithCall stop_{call_};
  const Client client_;
  const std::string name_;
  ReplaceMachineOptions options_;
  CallHost<> host_{call_};
  StepRunner steps_{host_};
  MachineReplacement plan_;
  std::optional<ReplacementRules> rules_;  // None: the machine has no agent.
  ReplacementStep next_;
  std::vector<std::string> warnings_;            // These come in addition to those of the rules.
  std::set<std::string> stateful_;               // All services that have volumes.
  std::map<std::string, AgentId> other_losses_;  // Services, and a silent agent with their volume.
  std::optional<Time> waits_since_;
  std::size_t ready_services_ = 0;
};

Result<MachineReplacement> replace_machine_call(const Call& call, const Client& client,
                                                const std::string& name,
                                                const ReplaceMachineOptions& options) {
  return MachineReplacer(call, client, name, options).run();
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<MachineReplacement> Client::AgentApi::replace_machine(std::string machine,
                                                         ReplaceMachineOptions options) const {
  const Client unscoped = client_.with_project({});
  return calls::start_on_thread(unscoped, calls::replace_machine_call,
                                ClientAccess::borrow(unscoped, {}), std::move(machine),
                                std::move(options));
}

}  // namespace cluster
