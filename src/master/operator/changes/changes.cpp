#include "master/operator/changes/changes.hpp"

#include <algorithm>
#include <iterator>
#include <string_view>
#include <utility>

#include "base/bytes/crc32c.hpp"

namespace cluster::operators {
namespace {

constexpr std::size_t size_least = 16u << 10;
constexpr std::size_t size_most = 4u << 20;
// So few rows are turned into JSON at once, because a thread would cost more.
constexpr std::size_t rows_at_once = 20;
constexpr std::string_view now_cursor = "now";

// Returns a checksum of the caller's grants, which decide what it sees; 0 if it sees everything.
std::uint32_t sum_of_grants(const ClusterState& state, const Caller& caller,
                            const registry::CallerRights& rights) {
  if (rights.allows(Right::view, {})) return 0;
  std::uint32_t sum = 1;
  for (const auto& [id, grant] : state.grants()) {
    if (!registry::AccessControl::concerns(grant, caller)) continue;
    sum = crc32c(id + "\n", sum);
    for (const std::string& right : grant.rights) sum = crc32c(right + "\n", sum);
  }
  return std::max(sum, 1u);
}

}  // namespace

Changes::Changes(runtime::Host& host, registry::RegistryDriver& registry,
                 master::MasterDriver& master, ClusterUid cluster, CountService count_service,
                 ChangesLimits limits)
    : host_(host),
      registry_(registry),
      master_(master),
      cluster_(cluster),
      count_service_(std::move(count_service)),
      limits_(limits),
      log_(limits.kept_max),
      restores_(registry.restores()),
      thread_(host) {
  log_.restart(registry_.state(), registry_.applied());
  alarm_ = host_.make_alarm([this] {
    alarm_at_ = time_never;
    answer_due();
  });
  registry_.subscribe(lifeline_.guard([this](Position at, const std::vector<ClusterEvent>& events) {
    if (std::exchange(restores_, registry_.restores()) != registry_.restores()) {
      log_.restart(registry_.state(), Position(at.value() - 1));
    }
    log_.add(registry_.state(), at, events);
    if (reader_) reader_->on_applied(events);
    if (!waits_.empty()) wake_by(next_round_);
  }));
  master_.on_leading(lifeline_.guard([this](bool leading) { lead(leading); }));
}

void Changes::lead(bool leading) {
  reader_.reset();
  for (const Wait& wait : std::exchange(waits_, {})) {
    wait.reply(wire::AdminRedirect{master_.leader()});
  }
  if (!leading) return;
  master_.act(lifeline_.guard([this](master::Timestamp at, master::Core* core, master::Effects&) {
    if (core == nullptr) return;
    reader_ = std::make_unique<ChangeReader>(registry_.state(), log_, cluster_, core->term(),
                                             count_service_);
    core->activity().observe(
        lifeline_.guard([this](const master::LiveChange& change) { on_live(change); }));
    // Some agents and frameworks may have come before this observer.
    const master::LiveView known = core->view(at);
    for (const AgentId& agent : known.agents) on_live({.agent = agent});
    for (const FrameworkId& framework : known.frameworks) on_live({.framework = framework});
    for (const auto& [key, task] : known.tasks) {
      if (task.latest) on_live({.task = key});
    }
  }));
}

void Changes::on_live(const master::LiveChange& change) {
  ++live_changes_;
  log_.add(change);
  if (live_observer_ && !change.is_load) live_observer_(change);
  if (!waits_.empty()) wake_by(next_round_);
}

void Changes::on_counts(const std::string& service) {
  ++live_changes_;
  log_.add(ServiceName(service));
  if (!waits_.empty()) wake_by(next_round_);
}

void Changes::on(Request request, Reply reply) {
  if (!reader_) return reply(wire::AdminRedirect{master_.leader()});
  if (waits_.size() >= limits_.waiting_max) {
    std::erase_if(waits_, [](const Wait& wait) { return wait.cancel.stop_requested(); });
  }
  if (waits_.size() >= limits_.waiting_max) {
    return reply(failure(Errc::overloaded, "too many clients wait for changes; try again later"));
  }
  auto& get = request.body.get<wire::GetChanges>();
  const Duration wait = std::clamp(get.wait, Duration::zero(), limits_.wait_max);
  waits_.push_back({.request = std::move(get),
                    .caller = std::move(request.caller),
                    .reply = std::move(reply),
                    .cancel = std::move(request.cancel),
                    .until = host_.now() + wait,
                    .cursor = std::nullopt});
  answer_due();
}

void Changes::answer_due() {
  if (is_answering_ || waits_.empty()) return;
  master_.act(lifeline_.guard([this](master::Timestamp at, master::Core* core, master::Effects&) {
    if (is_answering_ || core == nullptr || !reader_) return;
    // While an entry is being applied, not everybody knows yet what it has changed.
    if (registry_.applied() != log_.position()) return wake_by(Time::min());
    std::vector<Answer> answers = collect(at, *core);
    wake_by(deadline());
    std::size_t rows = 0;
    for (const Answer& answer : answers) rows += answer.batch->rows.size();
    const auto send = [](const std::vector<Answer>& all) {
      for (const Answer& one : all) {
        const wire::ChangesAnswer answer = answer_of(*one.batch, one.size_max);
        for (const Reply& reply : one.replies) reply(answer);
      }
    };
    if (rows <= rows_at_once) return send(answers);
    is_answering_ = true;
    auto done = lifeline_.guard([this] {
      is_answering_ = false;
      answer_due();
    });
    thread_.run(
        [&host = host_, send, answers = std::move(answers), done = std::move(done)]() mutable {
          send(answers);
          answers.clear();
          host.post(std::move(done));
        });
  }));
}

std::vector<Changes::Answer> Changes::collect(master::Timestamp at, const master::Core& core) {
  Round round{.at = at, .core = core, .is_due = next_round_ <= at.now};
  // A reply may cause another request, which is handled later.
  std::vector<Wait> waits = std::exchange(waits_, {});
  std::erase_if(waits, [&](Wait& wait) { return settle(round, wait); });
  std::ranges::move(waits_, std::back_inserter(waits));
  waits_ = std::move(waits);
  if (round.has_read) next_round_ = at.now + limits_.pause;
  return std::move(round.answers);
}

bool Changes::settle(Round& round, Wait& wait) {
  if (wait.cancel.stop_requested()) return true;
  const bool is_over = wait.until <= round.at.now;
  const auto may_read = [&] {
    // A client that lacks much gets it without a pause.
    return is_over ||
           (reader_->has_more(*wait.cursor) && (round.is_due || wait.cursor->is_partial));
  };
  if (wait.cursor && !may_read()) return false;

  const registry::AccessControl access(registry_.state());
  const registry::CallerRights rights = access.rights_of(wait.caller);
  if (!rights.allows_some(Right::view)) {
    wait.reply(
        failure(access.denial_without_object(wait.caller, Right::view).as(Errc::permission)));
    return true;
  }
  const std::uint32_t sum = sum_of_grants(registry_.state(), wait.caller, rights);
  if (!wait.cursor) {
    if (settle_new(wait, sum)) return true;
    if (!may_read()) return false;
  } else if (wait.cursor->rights != sum) {
    wait.cursor = reader_->from_nothing(sum);
  }

  const std::size_t size_max =
      std::clamp<std::size_t>(wait.request.size_max, size_least, size_most);
  // Clients that see everything and lack the same share one answer.
  for (Answer& answer : round.answers) {
    if (sum != 0 || answer.size_max != size_max || answer.batch->from != *wait.cursor) continue;
    answer.replies.push_back(std::move(wait.reply));
    return true;
  }
  round.has_read = true;
  auto batch =
      std::make_shared<ChangeBatch>(reader_->read(round.at, round.core, rights, *wait.cursor));
  const bool completes = wait.is_partial && !batch->to.is_partial;
  // Nothing has changed that this client may see.
  if (batch->rows.empty() && !batch->is_reset && !completes && !is_over) {
    wait.cursor = batch->to;
    return false;
  }
  round.answers.push_back(
      {.batch = std::move(batch), .size_max = size_max, .replies = {std::move(wait.reply)}});
  return true;
}

// Finds the place of the client's cursor, unless the answer has no rows.
bool Changes::settle_new(Wait& wait, std::uint32_t rights) {
  const std::string& text = wait.request.cursor;
  if (text == now_cursor) {
    const ChangeCursor cursor = reader_->from_now(rights);
    wait.reply(wire::ChangesAnswer{.cursor = cursor_text(cursor),
                                   .position = registry_.state().applied().value()});
    return true;
  }
  const auto known = parse_cursor(text);
  if (!text.empty() && !known) {
    wait.reply(failure(Errc::invalid_argument,
                       "no master has returned this cursor; an empty one begins with all rows, and "
                       "\"now\" with later changes"));
    return true;
  }
  wait.is_partial = known && known->is_partial;
  wait.cursor = known ? reader_->continued(*known, rights) : reader_->from_nothing(rights);
  return false;
}

void Changes::wake_by(Time at) {
  if (at >= alarm_at_) return;
  alarm_at_ = at;
  alarm_->set(at);
}

Time Changes::deadline() const {
  Time next = time_never;
  for (const Wait& wait : waits_) {
    next = std::min(next, wait.until);
    if (!wait.cursor) return Time::min();
    if (reader_->has_more(*wait.cursor)) {
      next = std::min(next, wait.cursor->is_partial ? Time::min() : next_round_);
    }
  }
  return next;
}

}  // namespace cluster::operators
