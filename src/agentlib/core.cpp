#include "agentlib/core.hpp"
#include "agentlib/address_attributes.hpp"

#include <algorithm>
#include <type_traits>
#include <utility>

namespace cluster::agentlib {

AgentCore::AgentCore(CoreOptions options, Identity identity, std::vector<TaskRow> recovered,
                     const Timestamp& at, Logger logger)
    : options_(std::move(options)),
      identity_(std::move(identity)),
      tasks_(identity_.agent, options_.features, std::move(recovered), options_.directory),
      link_(options_.link, at.now),
      logger_(std::move(logger)) {
  tasks_.set_variable("hostname", options_.hostname);
}

void AgentCore::on_link_open(const Timestamp& at, LinkId link, Effects& effects) {
  fence_.check_expiry(at.now);
  if (link_.on_open(at.now, link)) register_on(link, effects);
}

void AgentCore::register_on(LinkId link, Effects& effects) {
  registered_with_ = all_problems();
  has_new_description_ = has_new_condition_ = false;
  const auto attributes = with_advertised_host(options_.attributes, options_.endpoint.host);
  // These statuses too are sent only once they are durable.
  effects.then.push_back(Send{.link = link,
                              .message = wire::RegisterAgentRequest{
                                  .agent = identity_.agent,
                                  .cluster = identity_.cluster,
                                  .hostname = options_.hostname,
                                  .endpoint = options_.endpoint,
                                  .total = options_.total,
                                  .isolation = options_.isolation,
                                  .tasks = tasks_.known(),
                                  .problems = registered_with_,
                                  .features = options_.features,
                                  .attributes = attributes,
                                  .reserved = options_.reserved,
                                  .volumes = options_.volumes,
                                  .boot = options_.holder.boot,
                                  .directory = options_.holder.directory,
                                  .unreached_leader = link_.unreached_leader(),
                                  .version = options_.version,
                                  .certificate = options_.certificate,
                                  .network = options_.network,
                                  .fence_after = fence_.promised(),
                              }});
}

void AgentCore::on_total(Resources total, Effects& effects) {
  if (total == options_.total) return;
  options_.total = std::move(total);
  describe_again(effects);
}

void AgentCore::on_features(std::vector<AgentFeature> features, Effects& effects) {
  if (features == options_.features) return;
  options_.features = features;
  tasks_.set_features(std::move(features));
  describe_again(effects);
}

void AgentCore::on_volumes(std::string report, Effects& effects) {
  options_.volumes = std::move(report);
  has_new_condition_ = true;
  tell_problems(effects);
}

void AgentCore::on_certificate(const std::optional<CertificateExpiry>& expiry, Effects& effects) {
  if (std::exchange(options_.certificate, expiry) == expiry) return;
  has_new_condition_ = true;
  tell_problems(effects);
}

// A registered agent may register again to describe itself anew. Its tasks go on.
void AgentCore::describe_again(Effects& effects) {
  has_new_description_ = true;
  if (is_registered()) register_on(link_.link(), effects);
}

void AgentCore::on_link_close(const Timestamp& at, LinkId link, const Error& why, Effects&) {
  if (link == link_.link() && link_.is_registered()) {
    logger_.warning("lost the master", "master", link_.master(), "why", why.message());
  }
  link_.on_close(at.now, link, why);
}

LinkId AgentCore::on_link_hold(const Timestamp& at, LinkId link, const Endpoint& home,
                               const Error& why) {
  if (link != link_.link()) return link;
  if (is_registered() && why.code == Errc::overloaded) {
    logger_.info("moving to another master", "from", link_.master(), "to", home);
  } else if (is_registered()) {
    logger_.warning("lost the master", "master", link_.master(), "why", why.message());
  }
  link_.on_hold(at.now, link, home);
  return link_.link();
}

void AgentCore::on_message(const Timestamp& at, LinkId link, const wire::AgentMessage& message,
                           Effects& effects) {
  if (link != link_.link()) return;
  link_.on_heard(at.now);
  message.visit([&](const auto& body) { receive(at, body, effects); });
  advance_stop(at, effects);
  save_identity(effects);
}

void AgentCore::receive(const Timestamp& at, const wire::RunTask& run, Effects& effects) {
  // The master sends it again if it still matters.
  if (!is_registered() || stop_ != Stop::no) return;
  Tasks::Told told;
  const TaskKey key{run.framework, run.task};
  if (auto full = disk_problem();
      full && is_safe(key) && !is_hosts(key) && tasks_.find(key) == nullptr) {
    tasks_.drop(at, run, *full, told);
  } else {
    tasks_.on(at, run, effects, told);
  }
  tell(at.now, told, effects);
}

void AgentCore::receive(const Timestamp& at, const wire::KillAgentTask& kill, Effects& effects) {
  if (!is_registered()) return;
  Tasks::Told told;
  tasks_.on(at, kill, effects, told);
  tell(at.now, told, effects);
}

void AgentCore::receive(const Timestamp&, const wire::AgentUpdateAck& ack, Effects& effects) {
  tasks_.on(ack, effects);
}

void AgentCore::receive(const Timestamp&, const wire::AgentExecutorMessage& message,
                        Effects& effects) {
  if (!is_registered()) return;
  tasks_.give_data({message.framework, message.executor}, message.data, effects);
}

void AgentCore::receive(const Timestamp&, const wire::AccessVerdict& verdict, Effects& effects) {
  effects.now.push_back(GiveVerdict{verdict});
}

void AgentCore::receive(const Timestamp&, const wire::OpenRelay& open, Effects& effects) {
  if (is_registered()) effects.now.push_back(AttachRelay{link_.master(), open.ticket});
}

void AgentCore::receive(const Timestamp&, const wire::DiskWatchList& list, Effects& effects) {
  if (!is_registered()) return;
  disk_link_ = link_.link();
  effects.now.push_back(list);
}

void AgentCore::receive(const Timestamp&, const wire::DiskVerdict& verdict, Effects& effects) {
  if (is_registered()) effects.now.push_back(verdict);
}

void AgentCore::on_disk_report(const wire::DiskReport& report, Effects& effects) {
  if (is_registered() && disk_link_ == link_.link())
    effects.now.push_back(Send{.link = disk_link_, .message = report});
}

void AgentCore::receive(const Timestamp&, const wire::JobFilesRelease& release, Effects& effects) {
  if (is_registered()) effects.now.push_back(release);
}

void AgentCore::on_held_files(const wire::JobFilesQuery& held, Effects& effects) {
  if (is_registered() && held != wire::JobFilesQuery())
    effects.now.push_back(Send{.link = link_.link(), .message = held});
}

void AgentCore::on_load(const wire::LoadReport& report, Effects& effects) {
  if (std::exchange(load_, report) != report) tell_load(effects);
}

void AgentCore::tell_load(Effects& effects) {
  if (is_registered() && load_)
    effects.now.push_back(Send{.link = link_.link(), .message = *load_});
}

void AgentCore::on_over_quota(const Timestamp& at, const TaskKey& key, std::string why,
                              Effects& effects) {
  Tasks::Told told;
  tasks_.evict(at, key, std::move(why), effects, told, true, reason_disk_quota);
  tell(at.now, told, effects);
}

void AgentCore::receive(const Timestamp&, const wire::RemoveAgentVolume& remove, Effects& effects) {
  if (is_registered()) effects.now.push_back(DeleteVolume{remove.volume});
}

// The master asks again after the next registration if it does not hear this.
void AgentCore::on_volume_removed(const std::string& volume, const std::string& problem,
                                  Effects& effects) {
  if (!is_registered()) return;
  effects.now.push_back(
      Send{.link = link_.link(), .message = wire::VolumeRemoval{volume, problem}});
}

bool AgentCore::on_access_query(const wire::AccessQuery& question, Effects& effects) {
  if (!is_registered()) return false;
  effects.now.push_back(Send{.link = link_.link(), .message = question});
  return true;
}

void AgentCore::receive(const Timestamp& at, const wire::AgentPing&, Effects& effects) {
  effects.now.push_back(Send{.link = link_.link(), .message = wire::AgentPong{}});
  renew_lease(at, effects);
  if (at.now < review_files_at_) return;
  review_files_at_ = at.now + std::chrono::minutes(1);
  effects.now.push_back(wire::JobFilesRelease());  // The launcher responds with what it holds.
}

void AgentCore::renew_lease(const Timestamp& at, Effects& effects) {
  if (!is_registered()) return;
  if (fence_.check_expiry(at.now)) tell_problems(effects);
  const auto request = fence_.take_due_request(at.now);
  if (!request) return;
  effects.now.push_back(Send{.link = link_.link(), .message = *request});
}

void AgentCore::receive(const Timestamp& at, const wire::LeaseRenewal& renewal, Effects& effects) {
  if (!is_registered()) return;
  fence_.on_granted(at.now, renewal, effects);
  if (fence_.check_expiry(at.now)) tell_problems(effects);
}

void AgentCore::receive(const Timestamp& at, const wire::AgentRegistered& registered,
                        Effects& effects) {
  if (identity_.cluster && registered.cluster != identity_.cluster) {
    std::string why = "this agent's directory belongs to cluster " + to_field(identity_.cluster) +
                      ", the master at " + to_string(link_.master()) + " to cluster " +
                      to_field(registered.cluster) +
                      ": start the agent with a directory of its own";
    logger_.error("wrong cluster", "why", why);
    return link_.on_refused(at.now, std::move(why), effects);
  }
  if (registered.is_master_too_old) {
    std::string why = "the master at " + to_string(link_.master()) +
                      " is older than 1.1.0: upgrade the cluster to 1.1.0 first, or stop all "
                      "masters and upgrade them together";
    logger_.error("the master is too old", "why", why);
    return link_.on_refused(at.now, std::move(why), effects);
  }
  // A master that was replaced without knowing it has missed newer commits: it would run tasks that
  // have ended, and kill new ones.
  if (registered.term < identity_.term) {
    logger_.warning("outdated master", "master", link_.master(), "term", registered.term, "known",
                    identity_.term);
    return link_.on_outdated(at.now, effects);
  }
  Identity now = identity_;
  if (!now.cluster) now.cluster = registered.cluster;
  now.term = registered.term;
  if (now != identity_) {
    identity_ = std::move(now);
    is_identity_saved_ = false;
  }
  review_files_at_ = at.now;
  bool is_new = !is_registered();
  link_.on_registered(at.now, registered.ping_interval);
  fence_.on_registered();
  renew_lease(at, effects);
  // The request may have been made before the latest report, and sent after it.
  if (has_new_condition_) tell_problems(effects);
  if (!is_new || !is_registered()) return;
  registrations_ += 1;
  logger_.info("registered", "master", link_.master(), "term", registered.term, "agent",
               identity_.agent);
  tell_masters(at.now, tasks_.unacknowledged(false), effects);
  if (all_problems() != registered_with_) tell_problems(effects);
  tell_load(effects);
  if (has_new_description_) register_on(link_.link(), effects);
}

// Usually the checkpoint has room for it on a full disk too. Otherwise the write would fail and
// disconnect the agent, until its tasks count as lost. So it waits for free space, or for a change
// that this master causes: an outdated master must not serve the agent after that.
void AgentCore::save_identity(Effects& effects) {
  if (is_identity_saved_) return;
  if (!has_reserve_ && disk_problem() && effects.changes.empty()) return;
  is_identity_saved_ = true;
  effects.changes.push_back(PutIdentity{.identity = identity_});
}

void AgentCore::receive(const Timestamp& at, const wire::AgentRefused& refused, Effects& effects) {
  std::string why = "the master at " + to_string(link_.master()) +
                    " refused this agent: " + refused.error.message();
  logger_.error("refused by the master", "why", why);
  // This agent was declared gone, or a copy has replaced it: its tasks were given up and may run
  // elsewhere.
  if (refused.error.code == Errc::closed) {
    Tasks::Told told;
    tasks_.kill_all(at, Tasks::Whose::masters, effects, told);
  }
  link_.on_refused(at.now, std::move(why), effects);
}

void AgentCore::receive(const Timestamp& at, const wire::AgentRedirect& redirect,
                        Effects& effects) {
  link_.on_redirect(at.now, redirect, effects);
}

template <class Other>
void AgentCore::receive(const Timestamp& at, const Other&, Effects& effects) {
  // These are messages that only agents send.
  link_.on_refused(at.now, "what answers at " + to_string(link_.master()) + " is not a master",
                   effects);
}

void AgentCore::on_started(const Timestamp& at, const TaskKey& key, Effects& effects) {
  Tasks::Told told;
  tasks_.on_started(at, key, effects, told);
  tell(at.now, told, effects);
}

void AgentCore::on_ended(const Timestamp& at, const TaskKey& key, const TaskEnd& end,
                         Effects& effects) {
  Tasks::Told told;
  tasks_.on_ended(at, key, end, effects, told);
  if (fence_.on_ended(key)) describe_again(effects);
  for (const wire::AgentUpdate& update : told) {
    logger_.info(is_terminal(update.status.state) ? "task ended" : "task will be restarted",
                 "framework", update.framework, "task", update.status.task, "state",
                 to_string(update.status.state), "message", update.status.message);
  }
  tell(at.now, told, effects);
  advance_stop(at, effects);
}

void AgentCore::on_progress(const Timestamp& at, const TaskKey& key, const std::string& message,
                            Effects& effects) {
  Tasks::Told told;
  tasks_.on_progress(at, key, message, effects, told);
  tell(at.now, told, effects);
}

void AgentCore::on_checked(const Timestamp& at, const TaskKey& key, std::uint64_t number,
                           const std::string& problem, Effects& effects) {
  Tasks::Told told;
  tasks_.on_checked(at, key, number, problem, effects, told);
  tell(at.now, told, effects);
}

void AgentCore::on_oom_kills(const Timestamp& at, const TaskKey& key, std::uint32_t count,
                             Effects& effects) {
  Tasks::Told told;
  tasks_.on_oom_kills(at, key, count, effects, told);
  tell(at.now, told, effects);
}

void AgentCore::on_check_queued(const Timestamp& at, const TaskKey& key, std::uint64_t number,
                                bool is_waiting) {
  tasks_.on_check_queued(at, key, number, is_waiting);
}

void AgentCore::on_evict(const Timestamp& at, const TaskKey& key, std::string why, Effects& effects,
                         bool is_urgent) {
  logger_.info("evicting a task", "framework", key.framework, "task", key.task, "why", why);
  Tasks::Told told;
  tasks_.evict(at, key, std::move(why), effects, told, is_urgent);
  tell(at.now, told, effects);
}

Result<void> AgentCore::on_executor(const Timestamp& at, ExecutorLinkId link,
                                    const wire::SubscribeExecutor& request, Effects& effects) {
  Tasks::Told told;
  auto subscribed = tasks_.subscribe(
      at, link, request, {.agent = identity_.agent, .hostname = options_.hostname}, effects, told);
  if (subscribed) {
    logger_.info("executor subscribed", "framework", request.framework, "executor",
                 request.executor, "tasks", request.tasks.size());
  }
  tell(at.now, told, effects);
  return subscribed;
}

void AgentCore::on_executor_gone(const Timestamp& at, ExecutorLinkId link, Effects& effects) {
  Tasks::Told told;
  tasks_.unsubscribe(at, link, effects, told);
  tell(at.now, told, effects);
  advance_stop(at, effects);
}

Result<void> AgentCore::on_executor_update(const Timestamp& at, const TaskKey& executor,
                                           const wire::ExecutorUpdate& update, Effects& effects) {
  Tasks::Told told;
  auto taken = tasks_.update(at, executor, update, effects, told);
  tell(at.now, told, effects);
  advance_stop(at, effects);
  return taken;
}

Result<void> AgentCore::on_executor_data(const TaskKey& executor, Bytes data, Effects& effects) {
  if (auto checked = tasks_.check_sender(executor); !checked) return checked;
  if (!is_registered()) return {};
  effects.now.push_back(Send{
      .link = link_.link(),
      .message = wire::AgentExecutorMessage{executor.framework, executor.task, std::move(data)}});
  return {};
}

void AgentCore::tell(Time now, const Tasks::Told& told, Effects& effects) {
  Tasks::Told of_masters;
  for (const wire::AgentUpdate& update : told) {
    if (update.framework.value() != rules::host_framework) {
      of_masters.push_back(update);
    } else {
      effects.then.push_back(Report{.status = update.status});
    }
  }
  tell_masters(now, std::move(of_masters), effects);
}

void AgentCore::tell_masters(Time now, Tasks::Told told, Effects& effects) {
  if (told.empty() || !is_registered()) return;  // After registering, open updates are sent again.
  for (wire::AgentUpdate& update : told) {
    effects.then.push_back(Send{.link = link_.link(), .message = std::move(update)});
  }
  resend_at_ = std::min(resend_at_, now + options_.resend_interval);
}

Result<void> AgentCore::on_launch(const Timestamp& at, const TaskSpec& spec, bool ends_with_agent,
                                  Effects& effects) {
  if (stop_ != Stop::no) return Error{Errc::closed, "the agent is being stopped"};
  if (disk_fault_) return Error{Errc::storage, disk_fault_->message};
  if (auto full = disk_problem()) return Error{Errc::disk_full, full->message};
  Tasks::Told told;
  auto launched = tasks_.launch(at, spec, ends_with_agent, effects, told);
  tell(at.now, told, effects);
  return launched;
}

void AgentCore::on_kill(const Timestamp& at, const TaskId& task, std::optional<Duration> grace,
                        Effects& effects) {
  Tasks::Told told;
  tasks_.kill(at, task, grace, effects, told);
  tell(at.now, told, effects);
}

void AgentCore::on_reported(const TaskId& task, std::uint64_t sequence, Effects& effects) {
  const TaskKey key = hosts_key(task);
  tasks_.on(wire::AgentUpdateAck{key.framework, key.task, sequence}, effects);
}

void AgentCore::report_again(Effects& effects) {
  for (wire::AgentUpdate& update : tasks_.unacknowledged(true)) {
    effects.then.push_back(Report{.status = std::move(update.status)});
  }
}

void AgentCore::on_problems(std::vector<AgentProblem> problems, Effects& effects) {
  for (const AgentProblem& problem : problems) {
    logger_.warning("this machine has a problem", "kind", problem.kind, "what", problem.message);
  }
  if (problems.empty()) logger_.info("this machine is well again");
  problems_ = std::move(problems);
  save_identity(effects);
  tell_problems(effects);
}

void AgentCore::on_network_problems(std::vector<AgentProblem> problems, Effects& effects) {
  for (const AgentProblem& problem : problems) {
    if (std::ranges::count(options_.network_problems, problem) == 0)
      logger_.warning("a probe of the task network has failed", "what", problem.message);
  }
  options_.network_problems = std::move(problems);
  tell_problems(effects);
}

void AgentCore::on_shutdown(const Timestamp& at, Effects& effects) {
  Tasks::Told told;
  tasks_.shut_down(at, effects, told);
  tell(at.now, told, effects);
  advance_stop(at, effects);
}

void AgentCore::on_disk_full(const Timestamp& at, std::string why, Effects& effects) {
  full_ = AgentProblem{.kind = "disk", .message = std::move(why), .blocks_launches = true};
  full_until_ = at.now + options_.disk_pause;
  tell_problems(effects);
}

void AgentCore::on_disk_fault(const std::optional<runtime::DiskFault>& fault, Effects& effects) {
  std::optional<AgentProblem> problem;
  if (fault) {
    problem = {.kind = fault->has_failed ? wire::problem_disk_failed : wire::problem_disk_stalled,
               .message = fault->message,
               .blocks_launches = true};
    // The supervisors read their lease from a file.
    if (options_.fence.after != Duration())
      problem->message += "; fencing may have stopped the tasks that write to its volumes";
  }
  if (std::exchange(disk_fault_, problem) == problem) return;
  has_new_condition_ = true;
  tell_problems(effects);
}

std::optional<AgentProblem> AgentCore::disk_problem() const {
  if (disk_fault_) return disk_fault_;
  for (const AgentProblem& problem : problems_) {
    if (problem.kind == "disk" && problem.blocks_launches) return problem;
  }
  return full_;
}

std::vector<AgentProblem> AgentCore::all_problems() const {
  std::vector<AgentProblem> all = problems_;
  all.insert(all.end(), options_.network_problems.begin(), options_.network_problems.end());
  if (full_ && disk_problem() == full_) all.push_back(*full_);
  if (disk_fault_) all.push_back(*disk_fault_);
  fence_.add_problems(all);
  return all;
}

void AgentCore::tell_problems(Effects& effects) {
  if (!is_registered()) return;
  effects.now.push_back(Send{.link = link_.link(),
                             .message = wire::AgentCondition{.problems = all_problems(),
                                                             .volumes = options_.volumes,
                                                             .certificate = options_.certificate}});
}

void AgentCore::on_time(const Timestamp& at, Effects& effects) {
  if (at.now >= full_until_) {
    full_until_ = time_never;
    full_.reset();
    save_identity(effects);
    tell_problems(effects);
  }
  if (!std::exchange(has_resumed_, true)) tasks_.resume_kills(at.now, effects);
  bool was_registered = is_registered();
  link_.on_time(at.now, effects);
  if (was_registered && !is_registered()) logger_.warning("lost the master", "why", problem());
  Tasks::Told told;
  tasks_.on_time(at, effects, told);
  tell(at.now, told, effects);
  if (at.now >= resend_at_) {
    resend_at_ = time_never;
    tell_masters(at.now, tasks_.unacknowledged(false), effects);
  }
  advance_stop(at, effects);
}

void AgentCore::on_stop(const Timestamp& at, bool kill_tasks, Effects& effects) {
  if (stop_ == Stop::done) return;
  if (!kill_tasks) {
    stop_ = Stop::telling;
    give_up_at_ = at.now;
    return advance_stop(at, effects);
  }
  if (stop_ == Stop::no) {
    stop_ = Stop::killing;
    Tasks::Told told;
    tasks_.kill_all(at, Tasks::Whose::all, effects, told);
    tell(at.now, told, effects);
  }
  advance_stop(at, effects);
}

void AgentCore::advance_stop(const Timestamp& at, Effects& effects) {
  if (stop_ == Stop::killing && tasks_.open() == 0) {
    stop_ = Stop::telling;
    give_up_at_ = at.now + options_.stop_timeout;
  }
  if (stop_ != Stop::telling) return;
  if (tasks_.has_untold() && at.now < give_up_at_) return;
  stop_ = Stop::done;
  give_up_at_ = time_never;
  link_.quit(effects);
  effects.then.emplace_back(std::in_place_type<Stopped>);
}

Time AgentCore::deadline() const {
  if (stop_ == Stop::done) return time_never;
  return std::min({link_.deadline(), tasks_.deadline(), resend_at_, give_up_at_, full_until_});
}

}  // namespace cluster::agentlib
