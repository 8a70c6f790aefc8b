#include "agentlib/access_gate.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "agentlib/history/job_owner.hpp"
#include "agentlib/model.hpp"
#include "api/model/caller.hpp"
#include "api/model/job_task_ids.hpp"
#include "runtime/transport.hpp"

namespace cluster::agentlib {

namespace {

constexpr Duration verdict_lifetime = std::chrono::seconds(3);
constexpr Duration answer_time_max = std::chrono::seconds(5);
constexpr std::size_t known_max = 1000;
constexpr std::size_t unconfirmed_reports_max = 5000;
constexpr std::size_t access_query_size_max = 16u << 10;

std::string key_of(const wire::AccessQuery& question) {
  std::string key(to_string(question.right));
  if (question.enters_task) key += " inside";
  if (question.is_reported) key += " reported";
  if (question.only_reads) key += " reading";
  if (question.wants_image_allowance) key += " images";
  for (const std::string* part :
       {&question.framework.value(), &question.task.value(), &question.reader.value(),
        &question.volume, &question.job, &question.role, &question.stored_volume,
        &question.caller.token, &question.caller.name}) {
    key += '\n' + *part;
  }
  for (const std::string& group : question.caller.groups) key += '\n' + group;
  return (question.is_filter ? '?' : '!') + key;
}

}  // namespace

AccessGate::AccessGate(runtime::Host& host, Master master, std::vector<NodeId> removed_members,
                       std::string agent_directory)
    : host_(host),
      master_(std::move(master)),
      directory_(std::move(agent_directory)),
      removed_members_(std::move(removed_members)),
      alarm_(host.make_alarm([this] { give_up(host_.now()); })) {}

void AccessGate::check(const Caller& caller, Right right, const TaskKey& task,
                       OnVerdict on_verdict) {
  wire::AccessQuery question{
      .right = right, .caller = caller, .framework = task.framework, .task = task.task};
  check(std::move(question), std::move(on_verdict));
}

void AccessGate::check_image_upload(const Caller& caller, OnVerdict on_verdict) {
  wire::AccessQuery question{.right = Right::run,
                             .caller = caller,
                             .framework = {},
                             .task = {},
                             .is_filter = true,
                             .wants_image_allowance = true};
  check(std::move(question), std::move(on_verdict));
}

void AccessGate::check(wire::AccessQuery question, OnVerdict on_verdict) {
  const Caller& caller = question.caller;
  if (std::string why = refusal_of_removed(caller, removed_members_); !why.empty()) {
    return on_verdict({.refusal = std::move(why)});
  }
  if (auto user = impersonated_caller(caller)) question.caller = *std::move(user);
  const bool is_stranger = caller.name.empty() && host_.transport().uses_tls();
  const bool must_verify = is_stranger || needs_verification(caller);
  const bool is_open = !must_verify && admits_owner();
  // A token replaces the certificate, even that of a master.
  const bool is_trusted = caller.is_trusted && caller.token.empty();
  const bool needs_no_record = is_open && question.right != Right::exec;
  if (is_trusted || needs_no_record || (!must_verify && master_.is_standalone()))
    return on_verdict({.refusal = ""});
  const bool lacks_role = question.right == Right::output && question.role.empty() &&
                          question.framework == jobs_framework();
  if (lacks_role && !directory_.empty() && is_safe({question.framework, question.task}))
    return ask_with_stored_role(std::move(question), must_verify, std::move(on_verdict));
  ask(std::move(question), must_verify, std::move(on_verdict));
}

// The masters know only who has the task's id now, and its files may be those of an earlier job.
void AccessGate::ask_with_stored_role(wire::AccessQuery question, bool must_verify,
                                      OnVerdict on_verdict) {
  auto next =
      lifeline_.guard([this, must_verify, done = std::move(on_verdict)](
                          const wire::AccessQuery& complete) { ask(complete, must_verify, done); });
  host_.post_disk([&host = host_, directory = directory_, query = std::move(question),
                   next = std::move(next)]() mutable {
    query.role = stored_job_role(directory, {query.framework, query.task});
    if (!query.role.empty()) query.job = job_of_task_id(query.task.value()).value();
    host.post([next = std::move(next), query]() mutable { next(query); });
  });
}

void AccessGate::ask(wire::AccessQuery question, bool must_verify, OnVerdict on_verdict) {
  question.id = last_id_ + 1;
  const std::string key = key_of(question);
  // Strangers get this far. They must not fill the cache, or break the session with the leader.
  if (key.size() > access_query_size_max)
    return on_verdict({.refusal = "the token or a name in the request is too long"});
  const Time now = host_.now();
  if (const auto known = known_.find(key); known != known_.end() && known->second.until > now) {
    return on_verdict({.refusal = known->second.refusal});
  }
  if (!master_.ask(question) && !waits_for_next_leader(must_verify))
    return on_verdict(decide_alone(must_verify));
  if (!must_verify && admits_owner()) {
    ++last_id_;
    remember(key, "");
    return on_verdict({.refusal = ""});
  }
  open_[++last_id_] = {.question = std::move(question),
                       .until = now + answer_time_max,
                       .on_verdict = std::move(on_verdict),
                       .must_verify = must_verify};
  set_alarm();
}

void AccessGate::check_all(std::vector<wire::AccessQuery> queries,
                           std::function<void(const Result<Refusals>&)> on_checked) {
  if (queries.empty()) return on_checked(Refusals());
  struct Verdicts {
    std::vector<Verdict> all;
    std::size_t missing;
    std::function<void(const Result<Refusals>&)> on_complete;
  };
  const auto verdicts = std::make_shared<Verdicts>(
      Verdicts{std::vector<Verdict>(queries.size()), queries.size(), std::move(on_checked)});
  for (std::size_t i = 0; i < queries.size(); ++i) {
    check(std::move(queries[i]), [verdicts, i](const Verdict& verdict) {
      verdicts->all[i] = verdict;
      if (--verdicts->missing > 0) return;
      Refusals refusals;
      for (const Verdict& one : verdicts->all) {
        if (one.is_undecided) return verdicts->on_complete(Error{Errc::unreachable, one.refusal});
        refusals.push_back(one.refusal);
      }
      verdicts->on_complete(std::move(refusals));
    });
  }
}

void AccessGate::report(wire::AccessQuery query) {
  if (auto user = impersonated_caller(query.caller)) query.caller = *std::move(user);
  if (query.caller.token.size() > access_query_size_max) query.caller.token.clear();
  query.id = ++last_id_;
  query.is_filter = true;  // The leader must record no refusal.
  master_.ask(query);
  if (unconfirmed_reports_.size() < unconfirmed_reports_max)
    unconfirmed_reports_.emplace(last_id_, std::move(query));
}

// A question without an id only asks whether there are grants.
void AccessGate::on_registration(bool is_registered) {
  is_told_ = false;
  if (std::exchange(is_registered_, is_registered)) failover_until_ = host_.now() + answer_time_max;
  if (is_registered) {
    master_.ask({});
    if (std::exchange(failover_until_, Time::min()) != Time::min()) {
      for (const auto& [id, open] : open_) master_.ask(open.question);
    }
    for (auto& [id, query] : std::exchange(unconfirmed_reports_, {})) report(std::move(query));
  } else if (!std::ranges::all_of(open_, [this](const auto& open) {
               return waits_for_next_leader(open.second.must_verify);
             })) {
    give_up(time_never);
  }
}

bool AccessGate::waits_for_next_leader(bool must_verify) const {
  return host_.now() < failover_until_ && open_.size() < known_max &&
         !decide_alone(must_verify).is_allowed();
}

void AccessGate::on_verdict(const wire::AccessVerdict& verdict) {
  if (has_grants_ != verdict.is_enforced) known_.clear();
  has_grants_ = verdict.is_enforced;
  if (verdict.id == 0) {
    is_told_ = true;
    removed_members_ = verdict.removed_members;
  }
  unconfirmed_reports_.erase(verdict.id);
  const auto open = open_.extract(verdict.id);
  if (!open) return;
  // A limit that was just raised must not cost a team its images.
  if (!open.mapped().question.wants_image_allowance)
    remember(key_of(open.mapped().question), verdict.refusal);
  set_alarm();
  open.mapped().on_verdict(
      {.refusal = verdict.refusal, .image_allowance = verdict.image_allowance});
}

void AccessGate::remember(const std::string& key, const std::string& refusal) {
  if (known_.size() >= known_max) known_.clear();
  known_[key] = {.refusal = refusal, .until = host_.now() + verdict_lifetime};
}

AccessGate::Verdict AccessGate::decide_alone(bool must_verify) const {
  if (has_grants_ == false && !must_verify) return {};
  const std::string problem = master_.problem();
  return {.refusal = "this agent cannot ask the leading master for your permissions: " +
                     (problem.empty() ? "the master does not answer" : problem) +
                     "; restore its connection to the masters, and try again",
          .is_undecided = true};
}

// Answers the questions whose time ends by then without the master.
void AccessGate::give_up(Time asked_until) {
  std::vector<Open> waiting;
  for (auto open = open_.begin(); open != open_.end() && open->second.until <= asked_until;) {
    waiting.push_back(std::move(open->second));
    open = open_.erase(open);
  }
  set_alarm();
  for (const Open& open : waiting) open.on_verdict(decide_alone(open.must_verify));
}

void AccessGate::set_alarm() {
  alarm_->set(open_.empty() ? time_never : open_.begin()->second.until);
}

}  // namespace cluster::agentlib
