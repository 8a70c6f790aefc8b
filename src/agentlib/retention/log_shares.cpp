#include "agentlib/retention/log_shares.hpp"

#include "api/model/job_task_ids.hpp"

namespace cluster::agentlib {

std::string job_family(std::string_view job) {
  constexpr std::size_t random_digits_min = 8;
  const std::size_t dot = job.find_last_not_of("0123456789TZ");
  if (dot != job.npos && job[dot] == '.') return std::string(job.substr(0, dot));
  const std::size_t dash = job.find_last_not_of("0123456789abcdef");
  const bool is_random =
      dash != job.npos && job[dash] == '-' && job.size() - dash > random_digits_min;
  return std::string(is_random ? job.substr(0, dash) : job);
}

void LogShares::put(const ArchivedLog& log) {
  erase(log.key);
  account(logs_[log.key] = log, true);
}

void LogShares::erase(const TaskKey& key) {
  if (const auto entry = logs_.extract(key)) account(entry.mapped(), false);
}

const ArchivedLog* LogShares::find(const TaskKey& key) const {
  const auto found = logs_.find(key);
  return found == logs_.end() ? nullptr : &found->second;
}

const ArchivedLog* LogShares::oldest(bool is_tail) const {
  const auto& logs = all_[is_tail].logs;
  return logs.empty() ? nullptr : find(logs.begin()->second);
}

const ArchivedLog* LogShares::next_victim() const {
  if (roles_.empty()) return nullptr;
  const Role& role = roles_.at(role_shares_.victim());
  const Queues& family = role.families.at(std::get<std::string>(*role.ranks.rbegin()));
  return find(victims_of(family).logs.begin()->second);
}

// It is empty only if both queues are.
const LogShares::Queue& LogShares::victims_of(const Queues& family) {
  const auto& [whole, tails] = family;
  return whole.logs.empty() || tails.bytes > whole.bytes ? tails : whole;
}

void LogShares::account(const ArchivedLog& log, bool is_added) {
  // All tasks of another framework are one family.
  const std::string name = log.key.framework == jobs_framework()
                               ? job_family(job_of_task_id(log.key.task.value()).value())
                               : "/" + log.key.framework.value();
  Role& role = roles_[log.role];
  if (!role.families.empty()) role_shares_.erase(log.role, log.role, role.bytes);
  Queues& family = role.families[name];
  const auto rank = [&] {
    const WallTime ended_at = victims_of(family).logs.begin()->first;
    return Rank{family[0].bytes + family[1].bytes, -ended_at.time_since_epoch(), name};
  };
  if (!victims_of(family).logs.empty()) role.ranks.erase(rank());
  const auto count = [&](std::uint64_t& sum) {
    sum = is_added ? sum + log.bytes : sum - log.bytes;
  };
  count(bytes_);
  count(role.bytes);
  for (Queue* queue : {&family[log.is_tail], &all_[log.is_tail]}) {
    count(queue->bytes);
    if (is_added) {
      queue->logs.emplace(log.ended_at, log.key);
    } else {
      queue->logs.erase({log.ended_at, log.key});
    }
  }
  if (victims_of(family).logs.empty()) {
    role.families.erase(name);
  } else {
    role.ranks.insert(rank());
  }
  if (!role.families.empty()) return role_shares_.insert(log.role, log.role, role.bytes);
  roles_.erase(log.role);
}

}  // namespace cluster::agentlib
