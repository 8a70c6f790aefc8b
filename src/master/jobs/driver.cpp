#include "master/jobs/driver.hpp"

#include <algorithm>
#include <limits>
#include <memory>
#include <utility>
#include <variant>

#include "api/model/trouble_events.hpp"
#include "master/jobs/round_budget.hpp"
#include "master/shared_problems.hpp"
#include "master/state/event_rules.hpp"

namespace cluster::jobs {

namespace {

constexpr const char* long_waits_key = "long waits";
constexpr Duration connect_again_after = std::chrono::seconds(1);
constexpr std::size_t jobs_loaded_at_once = 1'000;
// Without a pause, the round's timer would spin and take the thread from the messages that it
// awaits.
constexpr Duration backlog_poll = std::chrono::milliseconds(5);

SchedulerOptions job_client_options(const std::string& token) {
  return SchedulerOptions{.masters = {{"this process", 1}},
                          .name = jobs_framework().value(),
                          .role = "*",
                          .failover_timeout = Duration::max(),
                          .framework = jobs_framework(),
                          .acknowledge_automatically = false,
                          .token = token};
}

// The master is in the same process, so only an election takes long, not the network, and there are
// no pings. The core finds in the registry what became of launches and kills.
constexpr ClientLimits job_client_limits{.backoff_min = std::chrono::milliseconds(20),
                                         .backoff_max = std::chrono::milliseconds(500),
                                         .silent_pings = std::numeric_limits<int>::max(),
                                         .kills_max = 0,
                                         .follow_leader = false};

OwnMaster own_master(master::MasterDriver& driver) {
  return {
      .open =
          [&driver](OwnMaster::Receiver receive) {
            return driver.open_scheduler(std::move(receive), true);
          },
      .send = [&driver](runtime::SessionId id,
                        wire::SchedulerMessage message) { driver.send(id, std::move(message)); },
      .close = [&driver](runtime::SessionId id) { driver.close(id); }};
}

// Launches that follow each other in the log are mostly committed together, and then reach their
// agent with one system call. The order of each agent's launches stays.
std::vector<const JobLaunch*> by_agent(const std::vector<JobLaunch>& launches) {
  std::vector<const JobLaunch*> sorted;
  for (const JobLaunch& launch : launches) sorted.push_back(&launch);
  std::ranges::stable_sort(sorted, {}, &JobLaunch::agent);
  return sorted;
}

// Proposes launches when it is committed where their volumes are. Until then they hold their
// resources like any other launch. If the document is refused, the launches are refused too.
void launch_first(master::Timestamp at, master::Core& core, FirstLaunches first,
                  master::Effects& effects) {
  const auto held = std::make_shared<master::Effects>();
  for (const JobLaunch& launch : first.launches) {
    core.launch_claimed(at, jobs_framework(), launch.agent, launch.task, launch.account, *held,
                        launch.reserved);
  }
  effects.propose(std::move(first.homes),
                  [held](master::Timestamp now, const Result<void>& result, master::Effects& then) {
                    for (master::Action& action : held->actions) {
                      auto* const proposal = std::get_if<master::Propose>(&action);
                      if (result || proposal == nullptr) {
                        then.actions.push_back(std::move(action));
                      } else if (proposal->on_result) {
                        proposal->on_result(now, result, then);
                      }
                    }
                  });
}

}  // namespace

JobScheduler::JobScheduler(master::ControllerContext& context)
    : context_(context),
      host_(context.host),
      registry_(context.state),
      master_(context.master),
      job_history_(std::min<std::size_t>(context.surroundings.job_history, job_history_max)),
      core_(registry_, host_.now(), host_.wall_now(), context.logger,
            {.loaded_at_once = jobs_loaded_at_once}),
      seen_(registry_.applied()) {
  master_.act(context_.guard([this](master::Timestamp, master::Core* core, master::Effects&) {
    if (core == nullptr) return;
    core->set_first(context_.guard([this, core](master::Timestamp at, master::Effects& effects) {
      place(at, *core, effects);
    }));
    core->set_view_source(
        context_.guard([this](master::LiveView& view) { view.held = core_.ledger().copy(); }));
  }));
  connect();
  store_job_history();
  context_.keys.wake(long_waits_key, host_.now() + LongWaits::interval);
}

void JobScheduler::connect() {
  connect_at_ = time_never;
  client_.reset();
  client_ = std::make_unique<ClientDriver>(
      host_, job_client_options(master_.own_token()), context_.logger,
      [this](const ClientTell& news) { hear(news); }, job_client_limits, own_master(master_));
}

void JobScheduler::hear(const ClientTell& news) {
  if (const auto* refusal = std::get_if<TellError>(&news)) {
    context_.logger.warning("call refused", "why", refusal->error.message(), "fatal",
                            refusal->fatal);
    return;
  }
  if (std::holds_alternative<TellEnded>(news)) {
    // While this master leads, nobody else may run jobs, so try again. This must happen later,
    // because it destroys the client that is calling.
    connect_at_ = host_.now() + connect_again_after;
    JobEffects effects;
    core_.on(host_.now(), host_.wall_now(), TellDisconnected{}, effects);
    perform(effects);
    return;
  }
  JobEffects effects;
  core_.on(host_.now(), host_.wall_now(), news, effects);
  perform(effects);
}

void JobScheduler::on_applied(const std::vector<ClusterEvent>& events) {
  seen_ = registry_.applied();
  store_job_history();
  JobEffects effects;
  core_.on(host_.now(), host_.wall_now(), events, effects);
  perform(effects);
}

void JobScheduler::reconcile(const std::string& key, const master::ControllerTurn& turn) {
  if (key == long_waits_key) return record_long_waits(turn);
  if (host_.now() >= connect_at_) connect();
  JobEffects effects;
  core_.on_time(host_.now(), effects);
  perform(effects);
}

void JobScheduler::record_long_waits(const master::ControllerTurn& turn) {
  context_.keys.wake(long_waits_key, turn.at.now + LongWaits::interval);
  if (seen_ != registry_.applied()) return;
  const std::vector<StageKey> stages = long_waits_.take(core_.instances(), turn.at.now);
  if (stages.empty()) return;
  const HeldBackAgents held_back = turn.master.held_back_agents(turn.at);
  const FeaturesOfAgents features = turn.master.all_features();
  RecordEvents waits;
  for (const auto& [order, stage] : stages) {
    EventFacts& event =
        waits.events.emplace_back(registry::event_about(registry_.find(order.job)->spec));
    event.at = turn.at.wall;
    event.kind = trouble::job_waiting;
    event.message =
        "tasks have waited for over " + std::to_string(LongWaits::threshold.count()) + " minutes";
    const PendingInstances first = pending(order.job, 0, held_back, features, {order.job.value()});
    for (const wire::TaskRow& row : first.rows) {
      if (row.job->stage == stage) event.message += ": " + row.why;
    }
  }
  context_.propose(std::move(waits));
}

// All masters must forget the same jobs, so the leader's option takes effect through the log.
void JobScheduler::store_job_history() {
  if (job_history_ == 0) return;
  const std::string value = std::to_string(std::exchange(job_history_, 0));
  const DocumentRecord* known = registry_.documents().get(job_history_document);
  if (known != nullptr && known->value.view() == value) return;
  SetDocument set;
  set.name = job_history_document;
  set.value = Bytes(ByteView(value));
  set.replaces = known == nullptr ? 0 : known->revision;
  set.at = host_.wall_now();
  context_.propose(std::move(set));
}

void JobScheduler::set_timer() {
  context_.keys.wake(master::own_key, std::min(core_.deadline(), connect_at_));
}

void JobScheduler::perform(JobEffects& effects) {
  for (ClientCall& call : effects.now) client_->call(std::move(call));
  set_timer();
  request_round();
}

void JobScheduler::request_round() {
  if (is_round_requested_ || !core_.wants_places()) return;
  is_round_requested_ = true;
  master_.act([](master::Timestamp at, master::Core* core, master::Effects& effects) {
    if (core != nullptr) core->request_round(at, effects);
  });
}

void JobScheduler::place(master::Timestamp at, master::Core& core, master::Effects& effects) {
  // The master hears of an entry first. Without this, the place of a task that has just ended would
  // be offered to others before the core knows that the task has to run again.
  if (std::exchange(seen_, registry_.applied()) != registry_.applied()) {
    return core.postpone_round();
  }
  // No replacement is placed for a task that is about to continue. A round follows the result.
  if (core.is_resuming_tasks()) return;
  if (core_.waits_for_master(at.now, master_.backlog())) return core.postpone_round(backlog_poll);
  is_round_requested_ = false;
  const Time begun = host_.now();
  const auto is_sound_for_others = [&](const AgentId& id) {
    return !registry_.grants().empty() &&
           std::ranges::none_of(master::shared_problems(core.problems_of(id, at.now)),
                                [](const AgentProblem& problem) { return problem.peer.empty(); });
  };
  const auto facts_of = [&](const AgentId& id) {
    const bool has_problem = !core.caution(id).empty();
    return AgentFacts{.features = core.features(id),
                      .has_problem = has_problem,
                      .is_connected = core.is_connected(id),
                      .can_evict = core.can_evict(id),
                      .skips_trials = has_problem && is_sound_for_others(id)};
  };
  JobEffects wanted;
  wanted.launches.reserve(2 * last_launches_);  // Moving a spec takes long.
  RoundBudget budget(begun);
  const Market market{
      .allocator = core.allocator(),
      .facts_of = facts_of,
      .has_time = [&] { return budget.has_time(host_.now(), wanted.launches.size()); },
      .volumes = &core.volume_reports(),
      .reserved = &core.reserved_use(),
      .offered_ports = [&](const std::string& role,
                           const AgentId& agent) { return core.offered_ports(role, agent); },
      .overdue_offers = [&] { return core.overdue_offers(at.now); }};
  core_.place(at.now, market, wanted);
  for (const AgentId& agent : wanted.withdrawn) core.withdraw_offers(at, agent, effects);
  for (const AgentId& agent : core_.claim_overdue_offers(at.now, market))
    core.rescind_overdue_offers(at, agent, effects);
  last_launches_ = wanted.launches.size();
  effects.actions.reserve(effects.actions.size() + last_launches_);
  for (const JobLaunch* one : by_agent(wanted.launches)) {
    core.launch_claimed(at, jobs_framework(), one->agent, one->task, one->account, effects,
                        one->reserved);
  }
  for (FirstLaunches& first : wanted.first_launches) {
    launch_first(at, core, std::move(first), effects);
  }
  for (const Eviction& one : wanted.evictions) {
    core.evict({jobs_framework(), one.task}, one.why, effects);
  }
  set_timer();
  // At least half of the thread's time is left for others.
  core.delay_next_round(host_.now() - begun);
}

PendingInstances JobScheduler::pending(const JobId& only, std::size_t limit,
                                       const HeldBackAgents& held_back,
                                       const FeaturesOfAgents& features,
                                       const std::set<std::string>& named) const {
  return core_.pending(host_.now(), only, limit, held_back, features, named);
}

bool JobScheduler::continue_listing(PendingListing& listing) const {
  return core_.continue_listing(host_.now(), listing);
}

Metrics JobScheduler::metrics() const {
  Metrics all = core_.metrics();
  Metrics client = client_->metrics();
  all.insert(all.end(), std::make_move_iterator(client.begin()),
             std::make_move_iterator(client.end()));
  return all;
}

}  // namespace cluster::jobs
